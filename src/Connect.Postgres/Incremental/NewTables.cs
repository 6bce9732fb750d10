using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Checks;
using Millrace.Connect.Postgres.Checks.Io;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Publications.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Connect.Sources.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>
/// Starts capturing tables and partitions that were added to the publication after the start. The stored publication
/// state changes only during a turn at the stream's head. The position that queues their snapshots is committed before
/// that state.
/// </summary>
internal sealed class NewTables(NpgsqlConnection sql, ConnectorConfig config, TableFilter filter, SourceWriter output,
    SourceProgress progress, Action<Notice> log)
{
    private readonly HashSet<uint> _membersAtStart = [.. output.Publication!.Members.Select(m => m.Oid)];

    /// <summary>A partition may return before any migration has shown that it was detached.</summary>
    private readonly HashSet<uint> _earlierPartitions = [];

    /// <summary>Called for newly captured tables, before their first change.</summary>
    public required Func<IReadOnlyList<TableDescription>, CancellationToken, Task> Added { get; init; }

    public PublicationState State => output.Publication!;

    /// <summary>Adds the snapshots of unread rows to a queue. New rows are filtered as in the initial snapshot.
    /// </summary>
    public static SnapshotQueue Queued(SnapshotQueue queue, IReadOnlyList<UnreadTable> unread, ConnectorConfig config)
    {
        var isIncluded = SnapshotSelect.Included(config);
        unread = [.. unread.Where(u => !u.IsNew || isIncluded(u.Table))];
        queue = queue.Add(unread.Where(u => u.Partition is null)
            .Select(u => TableSnapshot.Resync(u.Table.FullName) with { Select = SelectOf(u), IsNew = u.IsNew }));

        // The snapshot of one partition must not replace another snapshot of the same table.
        var partitions = unread.Where(u => u.Partition is not null)
            .Select(u => new TableSnapshot(u.Table.FullName, "attach")
            {
                IsAttach = true,
                Filter = u.Condition,
                Partition = JournalProperties.HasJournal(config.All) ? u.InsertedPartition : null,
                Select = SelectOf(u),
            });

        // A required read cannot be stopped, so a corrected SELECT must replace the stored one.
        var queued = queue.Tables.Select(t => t is { IsRequired: true, Select: not null }
            ? t with { Select = config.All.GetValueOrDefault(SnapshotSelect.Prefix + t.Table) } : t);
        return queue with { Tables = [.. queued.Union(partitions)] };

        string? SelectOf(UnreadTable rows) => rows.IsNew ? SnapshotSelect.Override(config, rows.Table) : null;
    }

    /// <summary>Logs which tables are captured from now on, and whether their existing rows are read.</summary>
    public static void Announce(IEnumerable<UnreadTable> unread, ConnectorConfig config, Action<Notice> log)
    {
        var isIncluded = SnapshotSelect.Included(config);
        var how = JournalProperties.HasJournal(config.All) ? "copied to each target"
            : "read in an incremental snapshot";
        foreach (var group in unread.GroupBy(u => !u.IsNew || isIncluded(u.Table)))
        {
            var names = TableChecks.Names(group.Select(u => (u.Partition ?? u.Table).FullName));
            var reading = group.Key ? how : "not read (snapshot.include.collection.list)";
            log.Info($"now capturing {names.As("tables")}; the existing rows are {reading}");
        }
    }

    /// <summary>
    /// Checks for gaps before the publication is altered, which could hide that another session removed a table.
    /// </summary>
    public Task CheckAsync(CancellationToken cancellation) => LookAsync(sql, cancellation);

    /// <summary>Reads the publication and the tables on any connection, and compares them with the stored state.
    /// </summary>
    /// <exception cref="IOException">This attempt must end; the next one decides how to recover.</exception>
    public async Task<SourceTables> LookAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        var before = State; // Read the state first, so that a table added meanwhile is not mistaken for a gap.
        var now = await new Publication(connection, config).StateAsync(cancellation);
        var all = await new Catalog(connection).NamesAsync(null, cancellation);
        var chosen = filter.Captured(all);

        // A table created and dropped since the start is a scratch table; a later one with its name is just new.
        var existing = all.Select(t => t.Oid).ToHashSet();
        var members = before.Members.Where(m => m.Relation == 0 || existing.Contains(m.Relation) || IsFromStart(m));
        var name = config[PostgresProperties.PublicationName];
        var gaps = Gaps.OfPublication(
            before with { Members = [.. members] }, now, chosen, PublicationPlanner.OperationsOf(config), name)
            .FindAll(gap => !gap.IsMigration(config));
        if (gaps.Find(gap => !gap.IsWarning(config[SnapshotProperties.GapPolicy])) is { } found)
            throw new GapFoundException(found);
        if (now!.ViaRoot != before.ViaRoot)
            throw new IOException($"publish_via_partition_root of publication {name} has been changed");
        return new SourceTables(now, all, chosen, gaps);
    }

    /// <summary>Queues a snapshot of every published table that has not been read, and stores the new state.</summary>
    /// <param name="head">Has the queue, and the stream's position between two transactions.</param>
    /// <param name="requested">Tables whose snapshots the caller has queued.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public async Task CaptureAsync(StreamHead head, IReadOnlyList<string> requested, CancellationToken cancellation)
    {
        var (now, all, chosen, warnings) = await LookAsync(sql, cancellation);
        var before = State;
        var published = chosen.Where(new PublishedTables(now).Names).ToList();
        _earlierPartitions.UnionWith(before.Coverage!.Partitions.Keys);
        var unread = (await new UnreadTables(sql).FindAsync(before, all, published, cancellation))
            .FindAll(u => !requested.Contains(u.Table.FullName))
            .ConvertAll(u => _earlierPartitions.Contains(u.Partition?.Oid ?? 0) ? u with { WasAttached = true } : u);
        var rejected = await RejectedAsync(unread, all, cancellation);
        unread.RemoveAll(u => rejected.Contains(u.Table.Oid));
        published.RemoveAll(t => rejected.Contains(t.Oid));
        var doubted = JournalProperties.HasJournal(config.All) ? Gap.InDoubt(warnings, published) : [];
        List<UnreadTable> due = [.. unread, .. doubted.Select(table => new UnreadTable(table))];
        if (due.Count + requested.Count > 0)
        {
            head.Queue = Queued(head.Queue, due, config);
            await head.CommitAsync(cancellation);
        }
        await new LateTables(sql, config).ReportAsync(unread, before, progress.Findings, log, cancellation);
        var update = new CoverageUpdate(sql, config, filter);
        var next = await update.NextAsync(before, now, all, published, cancellation);

        // The member of a dropped table stays, so that another table of its name is reported as table_replaced.
        var dropped = before.Members.Where(m => m.Relation != 0 && IsFromStart(m))
            .ExceptBy(all.Select(t => t.Oid), m => m.Relation);
        next = next with { Members = [.. next.Members, .. dropped] };
        foreach (var gap in warnings)
            Warn(gap, published, config, progress, log);
        await StoreFaultsAsync(head, update.Faults, chosen, cancellation);
        if (!next.ToJson().AsSpan().SequenceEqual(before.ToJson()))
            output.Publication = next;
        Report(unread, before);
        await Added([.. published.ExceptBy(before.Coverage!.Tables, t => t.Oid)], cancellation);
    }

    /// <summary>Reports a gap that does not stop the stream. A pipeline compares the tables in doubt itself.</summary>
    public static void Warn(Gap gap, IEnumerable<TableDescription> published, ConnectorConfig config,
        SourceProgress progress, Action<Notice> log)
    {
        if (progress.Findings.StoresFaults && gap.MayHideChanges)
            progress.Findings.Remember(
                new TopicFault(gap.Name, gap.Missing, [.. published.Where(gap.Concerns).Select(t => t.FullName)])
                {
                    Repair = FaultRepair.Sweep,
                }, log);
        progress.Found(gap.Name);
        log($"{gap.As("gap")}. The stream continues; 'millrace cdc verify {config.Name.As("config_name")}' compares "
            + $"the topics with the tables");
    }

    /// <summary>The faults are committed before the publication's next state, which erases their evidence.</summary>
    private async Task StoreFaultsAsync(StreamHead head, IEnumerable<TopicFault> found,
        IReadOnlyList<TableDescription> chosen, CancellationToken cancellation)
    {
        foreach (var fault in found)
            progress.Findings.Remember(fault, log);
        var names = chosen.Select(t => t.FullName).ToHashSet();
        if (head.Queue.Faults is not null)
            head.Queue = head.Queue.WithoutFaultsOf(name => !names.Contains(name));
        if (progress.Findings.HasUnstoredFaults)
            await head.CommitAsync(cancellation);
    }

    private bool IsFromStart(PublicationMember member) => _membersAtStart.Contains(member.Oid);

    private async Task<HashSet<uint>> RejectedAsync(
        List<UnreadTable> unread, IReadOnlyList<TableDescription> all, CancellationToken cancellation)
    {
        var oids = unread.Where(u => u.Partition is null).Select(u => u.Table.Oid).ToArray();
        if (oids.Length == 0)
            return [];
        var selection = new TableSelection(sql, config, filter);
        var tables = await new Catalog(sql).TablesAsync(oids, cancellation);
        var ready = await selection.CapturableAsync(
            tables, await selection.PlannerAsync(all, tables, cancellation), cancellation);
        return [.. oids.Except(ready.Select(t => t.Oid))];
    }

    private void Report(List<UnreadTable> unread, PublicationState before)
    {
        var renamed = unread.Select(u => u.Table).IntersectBy(before.Coverage!.Tables.Intersect(before.Unchosen),
            t => t.Oid).Select(t => t.FullName).ToList();
        if (renamed.Count > 0)
        {
            var gap = new Gap("table_renamed", $"{TableChecks.Names(renamed)} temporarily had a name that the table "
                + "lists do not match, and the changes made during that time were skipped");
            progress.Found(gap.Name);
            log($"{gap.As("gap")}");
        }
        Announce(unread, config, log);
    }
}

/// <param name="Publication">The publication's current state.</param>
/// <param name="All">All tables, without their columns.</param>
/// <param name="Chosen">The tables that the include and exclude lists select.</param>
/// <param name="Warnings">The gaps that do not stop the stream.</param>
internal sealed record SourceTables(PublicationState Publication, IReadOnlyList<TableDescription> All,
    IReadOnlyList<TableDescription> Chosen, IReadOnlyList<Gap> Warnings);
