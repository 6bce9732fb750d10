using Millrace.Client;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

// Renames tables in place. A rename is noted before it runs, and the note of its commit clears that. The next session
// undoes a rename that is still noted, so each table is where the checkpoint has it, and then copies the table.
internal sealed partial class SinkTarget
{
    private static SinkTable NamesOf(OwnedTable table) => new(table.RoutedTopic, new(table.Names.Topic, 0));

    /// <summary>A large transaction comes in parts, so a rename may have run before its conflict is seen.</summary>
    private void RequireNoConflict(Migration migration)
    {
        if (_altered.Select(topic => _notes[topic].Rename).FirstOrDefault(it => it?.ConflictsWith(migration) == true)
            is { } rename)
            throw TableRefusedException.CopyFirst(rename.From.Names.FullName, CopyReasons.NotRenamed);
    }

    /// <param name="later">The changes that are known to follow in the transaction.</param>
    private async Task RenameAsync(
        JournalTable table, Migration migration, IEnumerable<ChangeEntry> later, CancellationToken cancellation)
    {
        var former = (migration.Before ?? migration.Table).FullName;
        await FlushAsync(isFinal: true, cancellation);
        if (await PlanRenameAsync(former, table, cancellation) is not { } rename
            || later.Any(change => rename.ConflictsWith(change.Migration)))
            throw TableRefusedException.CopyFirst(former, CopyReasons.NotRenamed);
        var topic = rename.From.Names.Topic;
        var noted = _notes[topic];
        _notes[topic] = noted with { IsAltering = true, Rename = rename };
        _altered.Add(topic);
        await _progress.NoteAsync(cancellation);
        if (rename.TableId is null)
        {
            if (!await TryMoveRowsAsync(rename, table, cancellation))
                throw TableRefusedException.CopyFirst(former, CopyReasons.NotRenamed);
        }
        else if (!await TryRenameAsync(rename, cancellation))
        {
            _notes[topic] = noted;
            await _progress.NoteAsync(cancellation);
            throw TableRefusedException.CopyFirst(former, CopyReasons.NotRenamed);
        }
        await Rules.Drops.MoveAsync(rename, cancellation);
        if (Rules.Drops.ReusesName(migration.Table))
            throw TableRefusedException.CopyFirst(former, CopyReasons.ReusedName);
        _claimed.Remove(former);
        await _places.AddAsync([NameOf(table)], cancellation);
        await AssignAsync([table.Topic], cancellation);
        _progress.Continue(topic, table.Topic);
        _notes[table.Topic] = _notes[table.Topic] with { TableId = await IdOfAsync(rename.To, cancellation) };
        await AdvanceOffsetAsync(table, cancellation);
    }

    /// <summary>Null unless the table is the pipeline's alone, and nothing has its new name.</summary>
    private async Task<TableRename?> PlanRenameAsync(string former, JournalTable table, CancellationToken cancellation)
    {
        if (!_records.DeliversAll || _owners.Tables.FirstOrDefault(it => it.Names.FullName == former) is not { } old
            || old != Owned(old.Names) || await TablesForAsync(old.Names, cancellation) is null
            || !await HasSameTableAsync(old.Names, cancellation) || await IsFromPastAsync(old.Names, cancellation))
            return null;
        var renamed = Owned(table);
        var isFree = !_owners.IsKnown(renamed.Place) && _context.Kept.Of(table.FullName) is null
            && await TablesForAsync(table, cancellation) is not null && await IdOfAsync(renamed, cancellation) is null
            && await _claims.FindRivalAsync([old, renamed], cancellation) is null;
        var id = _notes[old.Names.Topic].TableId;
        var isPossible = isFree && id is not null;
        if (isFree && Tables is IRowMover mover)
            await _writer.RunAsync(isSlow: true, async () =>
                isPossible = await mover.CanMoveAsync(old.RoutedTopic, renamed.RoutedTopic, cancellation),
                cancellation);
        return isPossible ? new TableRename(old, renamed, id) : null;
    }

    /// <summary>A table that cannot get its former name again stays the pipeline's under the new one.</summary>
    private async Task UndoRenamesAsync(CancellationToken cancellation)
    {
        foreach (var rename in _notes.Topics.Values.Select(it => it.Rename).OfType<TableRename>().ToList())
        {
            var isUndone = rename.TableId is null
                ? await TryMoveRowsAsync(rename.Reversed(), rename.To.Names, cancellation)
                : await TryUndoAsync(rename, cancellation);
            await Rules.Drops.MoveAsync(isUndone ? rename.Reversed() : rename, cancellation);
            await _writer.OpenAsync([], cancellation);
            var topic = rename.From.Names.Topic;
            var limit = Math.Max(_notes[topic].Limit, _notes[rename.To.Names.Topic].Limit);
            _notes[topic] = _notes[topic] with { Limit = limit, Rename = null };
        }
    }

    private async Task<bool> TryUndoAsync(TableRename rename, CancellationToken cancellation)
    {
        var hasRun = await IdOfAsync(rename.From, cancellation) is null
            && await IdOfAsync(rename.To, cancellation) is not null;
        var unfinished = hasRun ? rename.Reversed() : rename;
        if (Tables is { } tables)
            await tables.AbortRenameAsync(NamesOf(unfinished.From), NamesOf(unfinished.To), cancellation);
        return !hasRun || await TryRenameAsync(rename.Reversed(), cancellation);
    }

    /// <summary>Each move has a version of its own, so its reversal and a later copy fence it.</summary>
    /// <param name="later">The table's names after its migration, in either direction.</param>
    private async Task<bool> TryMoveRowsAsync(TableRename rename, JournalTable later, CancellationToken cancellation)
    {
        var version = Math.Max(_notes[rename.From.Names.Topic].Limit, _notes[rename.To.Names.Topic].Limit);
        _notes[later.Topic] = _notes[later.Topic] with { Limit = version + 1 };
        await _progress.NoteAsync(cancellation);
        var move = new MoveOrder(rename.To.RoutedTopic, new(later.Topic, 0), version, _writer.NoteProgress);
        var isMoved = false;
        await _writer.RunAsync(isSlow: true, async () => isMoved = Tables is IRowMover mover
            && await mover.TryMoveAsync(WithNotes(NamesOf(rename.From), later), move, cancellation), cancellation);
        if (isMoved)
            _context.Altered($"rename {rename.From.Place} to {rename.To.Place}");
        return isMoved;
    }

    /// <summary>After the commit of a move: a former topic's offset is left only in a target from the past.</summary>
    private async Task ForgetOffsetAsync(string topic, CancellationToken cancellation)
    {
        _progress.Restart(topic);
        _writer.Forget(topic);
        await _progress.NoteAsync(cancellation);
        await _writer.Current.SetOffsetsAsync(
            new Dictionary<TopicPartition, long?> { [new(topic, 0)] = null }, cancellation);
        await _writer.OpenAsync([], cancellation);
    }

    private async Task<bool> TryRenameAsync(TableRename rename, CancellationToken cancellation)
    {
        var isRenamed = false;
        await _writer.RunAsync(isSlow: true, async () => isRenamed = Tables is { } tables
            && await tables.TryRenameAsync(NamesOf(rename.From), NamesOf(rename.To), cancellation), cancellation);
        if (isRenamed)
            _context.Altered($"rename {rename.From.Place} to {rename.To.Place}");
        return isRenamed;
    }

    private Task<string?> IdOfAsync(OwnedTable table, CancellationToken cancellation) =>
        _writer.Current.TableIdAsync(table.RoutedTopic, cancellation);
}
