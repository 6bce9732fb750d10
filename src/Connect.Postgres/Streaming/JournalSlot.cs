using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Journal;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Progress;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// Prepares the publication and the slot of a capture with a journal, and orders the copies of what its stream lacks.
/// A slot that a crash leaves without a position is replaced by the next start.
/// </summary>
internal sealed class JournalSlot(
    CaptureContext context, JournalStart journal, NpgsqlConnection sql, PublicationStart publication, SlotStart slots)
{
    private readonly string _slot = context.Config[PostgresProperties.SlotName];

    public required ServerIdentity Server { get; init; }

    public required WalLimit WalLimit { get; init; }

    /// <summary>Whether the previous attempt's stream has found the gaps.</summary>
    public bool AreGapsFromStream { get; init; }

    /// <summary>Returns the position at which the stream starts, which is not committed yet.</summary>
    /// <param name="stored">What the journal has.</param>
    /// <param name="gaps">The gaps of the publication and the history; a gap in the slot is added.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public async Task<CaptureOffset> RunAsync(StoredState stored, List<Gap> gaps, CancellationToken cancellation)
    {
        var kept = await FindUsableAsync(stored.Offset?.Wal, gaps, cancellation);
        var queue = stored.Offset?.Queue ?? SnapshotQueue.Empty;
        if (kept is null)
        {
            await ReplicationSlot.DropAsync(sql, _slot, cancellation);
            var ensured = await publication.EnsureAsync(cancellation);
            var created = await slots.CreateAsync(Server, cancellation);
            context.Output.Publication = await publication.SlotCreatedAsync(ensured, cancellation);
            return created.With(queue);
        }

        // Store the gaps first: repairing the publication may erase the only evidence of them.
        if (gaps.Count > 0)
        {
            var noted = kept with { Resync = [.. kept.Resync.Union(gaps.SelectMany(TablesOf))] };
            await journal.RestateAsync(noted.With(queue), cancellation);
        }
        context.Output.Publication = await publication.EnsureAsync(cancellation);
        var byNovelty = publication.Unread.Where(unread => unread.InsertedPartition is null)
            .ToLookup(unread => unread.IsNew, unread => unread.Table.FullName);
        journal.Copy([.. byNovelty[true]], CopyCause.NewTables);
        var doubted = publication.InDoubt.Select(table => table.FullName);
        journal.Copy([.. kept.Resync, .. byNovelty[false], .. doubted], CopyCause.UnloggedRows);
        foreach (var unread in publication.Unread)
        {
            if (unread.InsertedPartition is { } partition)
                journal.Copy(CopyEntry.OfAttached(unread.Table.FullName, partition));
        }
        return (kept with { Resync = [], Mark = HistoryMark.At(kept, context.Config) }).With(queue);
    }

    /// <summary>Returns the stored position on this server; null if the stream must begin in a new slot.</summary>
    private async Task<LsnPosition?> FindUsableAsync(
        LsnPosition? stored, List<Gap> gaps, CancellationToken cancellation)
    {
        if (stored is not { SnapshotCompleted: true })
        {
            journal.Copy(null, CopyCause.UnfinishedSnapshot);
            return null;
        }

        var slot = await ReplicationSlot.ReadAsync(sql, _slot, cancellation);
        if (journal.KnownGap is { } known)
            gaps.Insert(0, new Gap(known.Name, known.Missing) { NeedsSlot = true });
        else if (Gaps.OfSlot(stored, slot, Server, _slot) is { } lost && gaps.TrueForAll(it => it.Name != lost.Name))
            gaps.Insert(0, WalLimit.Explain(lost, stored.BytesTo(new LsnPosition(Server.WalEnd)) ?? 0));
        foreach (var gap in gaps)
            context.Progress.Found(gap.Name);
        await journal.PassAsync(gaps.ConvertAll(gap => new LogGap(gap.Name, gap.Missing)
        {
            Tables = gap.NeedsSlot ? null : TablesOf(gap),
            IsRewind = gap.IsRewind,
        }), stored, AreGapsFromStream, cancellation);
        if (gaps.Exists(gap => gap.NeedsSlot))
            return null;
        await slots.KeepAsync(slot, cancellation);
        return stored.On(Server);
    }

    private List<string> TablesOf(Gap gap) => [.. publication.Tables.Where(gap.Concerns).Select(it => it.FullName)];
}
