using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Renames collections before the transaction of their migration. Owned by one session.
/// 1. A rename is noted with the checkpoint's position before it runs.
/// 2. A session that begins at that position undoes it, so each collection is where the checkpoint has it.
/// </summary>
internal sealed class CollectionRenames(
    MongoConnection mongo, PipelineStore store, IClientSessionHandle session, TargetContext context, Drops drops)
{
    private const string Note = "renames";

    private readonly List<TableRename> _uncommitted = [];

    public void Committed() => _uncommitted.Clear();

    /// <summary>A large transaction comes in parts, so a rename may have run before its conflict is seen.</summary>
    public void RequireNoConflict(Migration migration)
    {
        if (_uncommitted.Find(it => it.ConflictsWith(migration)) is { } rename)
            throw TableRefusedException.CopyFirst(rename.From.Names.FullName, CopyReasons.NotRenamed);
    }

    /// <summary>Call it outside a transaction. After false, the session must end.</summary>
    public async Task<bool> TryRunAsync(TableRename rename, JournalPosition checkpoint, CancellationToken cancellation)
    {
        if (!await IsPossibleAsync(rename, cancellation))
            return false;
        _uncommitted.Add(rename);
        await NoteAsync(checkpoint, cancellation);
        if (!await TryRenameAsync(rename, cancellation))
            return false;
        await MoveAsync(rename, cancellation);
        return true;
    }

    /// <summary>A collection that cannot get its former name again stays the pipeline's under the new one.</summary>
    public async Task UndoAsync(JournalPosition checkpoint, CancellationToken cancellation)
    {
        if (await context.Notes.ReadAsync(Note, cancellation) is not { } text
            || StoredJson.Read<Noted>(text) is not { Renames.Count: > 0 } noted
            || noted.Journal != checkpoint.Journal || noted.Offset != checkpoint.Offset)
            return;
        var uuids = await CollectionCopier.UuidsAsync(mongo.Database, cancellation);
        foreach (var rename in noted.Renames)
        {
            var hasRun = $"{uuids.GetValueOrDefault(rename.To.Place)}" == rename.TableId;
            var isUndone = !hasRun || await TryRenameAsync(rename.Reversed(), cancellation);
            await MoveAsync(isUndone ? rename.Reversed() : rename, cancellation);
        }
        await NoteAsync(checkpoint, cancellation);
    }

    private async Task<bool> IsPossibleAsync(TableRename rename, CancellationToken cancellation)
    {
        var uuids = await CollectionCopier.UuidsAsync(mongo.Database, cancellation);
        return uuids.TryGetValue(rename.From.Place, out var uuid) && !uuid.IsBsonNull && $"{uuid}" == rename.TableId
            && !uuids.ContainsKey(rename.To.Place) && await store.FindOtherAsync(uuid, cancellation) is null;
    }

    private Task NoteAsync(JournalPosition checkpoint, CancellationToken cancellation) => context.Notes.WriteAsync(
        Note, StoredJson.Write(new Noted(checkpoint.Journal, checkpoint.Offset, _uncommitted)), cancellation);

    private async Task<bool> TryRenameAsync(TableRename rename, CancellationToken cancellation)
    {
        await store.FenceAsync(session, null, cancellation);
        try
        {
            await mongo.Database.RenameCollectionAsync(rename.From.Place, rename.To.Place, null, cancellation);
        }
        catch (MongoCommandException e) when (e is not MongoWriteConcernException && !TransientErrors.OfMongo(e.Code))
        {
            return false;
        }
        context.Altered($"rename {rename.From.Place} to {rename.To.Place}");
        return true;
    }

    /// <summary>Gives the new name all that is stored about the former one. Repeatable.</summary>
    private async Task MoveAsync(TableRename rename, CancellationToken cancellation)
    {
        if (store.Uuids.TryGetValue(rename.From.Names.FullName, out var uuid))
            await store.WriteUuidAsync(session, rename.To.Names.FullName, uuid, cancellation);
        await store.ForgetUuidAsync(session, rename.From.Names.FullName, cancellation);
        await drops.MoveAsync(rename, cancellation);
    }

    private sealed record Noted(Guid Journal, long Offset, List<TableRename> Renames);
}
