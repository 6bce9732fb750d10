using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>
/// Takes a connector from its stored position, or from none, to the position where its stream starts.
/// </summary>
internal sealed class SourceStart(
    CaptureContext context, SourceAccess source, ISourceDatabase database, IReadOnlyList<SourceTable> captured)
{
    private const string GapFix = "start with gap.policy=resync to read the affected tables again";

    private readonly ConnectorConfig _config = context.Config;
    private readonly string _mode = context.Config[SnapshotProperties.Mode];
    private readonly int _readers = context.Config[SnapshotProperties.MaxThreads];

    /// <summary>The gap at which the previous attempt's stream ended.</summary>
    public LogGap? KnownGap { get; init; }

    /// <summary>Whether an attempt of this run has got past the start, so that "always" needs no snapshot.</summary>
    public bool IsRetry { get; init; }

    private Dictionary<string, string> Lists => source.Tables.ListProperties.Append("signal.data.collection")
        .Append("database.names").Where(_config.All.ContainsKey).ToDictionary(name => name, name => _config.All[name]);

    /// <summary>Describes how a gap affects the start: an error, or a hint if the properties handle it.</summary>
    public static Finding FindingOf(ConnectorConfig config, LogGap gap)
    {
        var action = IsWarning(config, gap) ? "the stream continues"
            : SnapshotProperties.ResyncsGaps(config)
            || config[SnapshotProperties.Mode] is "when_needed" or "always"
                ? "the affected tables are re-read at startup" : null;
        return action is not null
            ? new Finding(gap.Name, gap.Missing, $"none needed: {action}") { Severity = Severity.Hint }
            : new Finding(gap.Name, gap.Missing, JournalStart.GapFixOf(config) is { } fix ? fix
                : gap.IsCertain ? GapFix
                : $"if nothing was written in between, start with gap.policy=warn to continue; otherwise {GapFix}");
    }

    /// <summary>Takes the snapshots that are due, and returns the committed position after them.</summary>
    public async Task<CaptureOffset> RunAsync(CaptureOffset? stored, CancellationToken cancellation)
    {
        var start = stored is null ? await FirstAsync(cancellation)
            : _mode == "initial_only" ? stored : await ResumeAsync(stored, cancellation);
        var names = captured.Select(table => table.FullName).ToHashSet();
        start = start with { Queue = context.Faults.Take(start.Queue).WithoutFaultsOf(name => !names.Contains(name)) };
        await context.Writer.CommitAsync(start, cancellation);
        // Without a stream there are no incremental snapshots, so further views finish what the first one left.
        if (_mode == "initial_only" && start.Queue.Tables.Count > 0)
        {
            var left = start.Queue.Tables.Join(captured, read => read.Table, t => t.FullName, (read, t) => (t, read));
            start = await AgainAsync(start with { Queue = start.Queue with { Tables = [] } }, left, cancellation);
            await context.Writer.CommitAsync(start, cancellation);
            if (start.Queue.Tables.Count > 0)
                throw new IOException($"{start.Queue.Tables[0].Table} was changed during the snapshot");
        }

        return start;
    }

    public static bool IsWarning(ConnectorConfig config, LogGap gap) =>
        !gap.IsCertain && config[SnapshotProperties.GapPolicy] == "warn";

    private async Task<CaptureOffset> FirstAsync(CancellationToken cancellation)
    {
        if (_mode == "recovery")
            throw new ConnectorException("snapshot.mode=recovery needs a stored position, and the connector has none",
                "set snapshot.mode=initial, or no_data to stream from now on");
        var readsRows = _mode != "no_data";
        context.Progress.Enter(ConnectorState.Snapshot);
        await Task.Delay(readsRows ? _config[SnapshotProperties.DelayMs] : 0, cancellation);
        if (!readsRows && await database.FindEarlierStartAsync(cancellation) is { } earlier)
        {
            await context.NewReport().SkippedAsync(cancellation);
            return new CaptureOffset(earlier.Position, SnapshotQueue.Empty, new CaptureState(earlier.State, Lists));
        }

        await using var view = await database.OpenViewAsync(readsRows ? _readers : 0, null, cancellation);
        var start = new CaptureOffset(view.Position, SnapshotQueue.Empty, new CaptureState(view.State, Lists));
        await view.DescribeAsync(
            context.NewPublisher(context.Kind.NewSourceBlock(_config, view.Position), context.Writer), cancellation);
        if (!readsRows)
        {
            await context.NewReport().SkippedAsync(cancellation);
            return start with { Log = source.Kind.FirstPosition(_config) ?? start.Log };
        }

        // A table that was created between the checks and the view is in neither the first list nor the stream.
        var tables = await source.CapturedAsync(cancellation);
        return await KeyRanges.RunAsync(context, view, start, InitialReads(tables), cancellation);
    }

    /// <summary>The reads of an initial snapshot, as the properties choose them.</summary>
    private IEnumerable<(SourceTable, TableSnapshot)> InitialReads(IEnumerable<SourceTable> tables) =>
        tables.Where<SourceTable>(SnapshotSelect.Included(_config)).Select(table =>
            (table, new TableSnapshot(table.FullName, TableSnapshot.InitialSignal)
            {
                IsAttach = true,
                Select = SnapshotSelect.Override(_config, table, source.Tables.IgnoresCase),
                Filter = source.Kind.SnapshotFilter(_config, table),
            }));

    private async Task<CaptureOffset> ResumeAsync(CaptureOffset stored, CancellationToken cancellation)
    {
        if (_mode == "recovery" && !IsRetry)
            stored = stored with { Stored = stored.Stored with { Source = null } };
        var gaps = KnownGap is { } known ? [known] : await database.GapsAsync(stored.Start, captured, cancellation);
        foreach (var gap in gaps)
        {
            context.Progress.Found(gap.Name);
            context.Log($"{gap.As("gap")}");
        }

        if (gaps.Select(gap => FindingOf(_config, gap)).Where(f => f.Severity == Severity.Error).ToList()
            is { Count: > 0 } errors
            && (gaps.Any(gap => gap.IsRewind)
                || !await RestoredPosition.PassesGapsAsync(context, stored.Log, cancellation)))
            throw new ConnectorException(errors);
        if (gaps.LastOrDefault(gap => gap.State is not null) is { } passed)
            stored = stored with { Stored = stored.Stored with { Source = passed.State } };
        var open = gaps.Where(gap => !IsWarning(_config, gap)).ToList();
        foreach (var gap in gaps.Except(open))
            context.Progress.Findings.Remember(
                new TopicFault(gap.Name, gap.Missing, gap.Tables ?? [.. captured.Select(table => table.FullName)])
                {
                    Repair = FaultRepair.Sweep,
                }, context.Log);
        var start = await ResyncAsync(WithNewTables(stored), open, cancellation);
        return _mode == "always" && !IsRetry && gaps.Count == 0
            ? await AgainAsync(start, InitialReads(captured), cancellation) : start;
    }

    /// <summary>Queues the tables that the lists choose now and did not choose when the position was stored.</summary>
    private CaptureOffset WithNewTables(CaptureOffset stored)
    {
        var (before, now) = (stored.Stored.Lists, Lists);
        if (before is not null && now.All(list => before.GetValueOrDefault(list.Key) == list.Value))
            return stored;
        stored = stored with { Stored = stored.Stored with { Lists = now } };
        if (before is null || _mode is "no_data" or "recovery" or "always")
            return stored;
        var config = _config.With(before.UnionBy(_config.All, property => property.Key).ToDictionary());
        var (rules, included) = (new TableRules(config, source.Kind.Lists), SnapshotSelect.Included(_config));
        var added = captured.Where(t => included(t) && !stored.Queue.AddedTables.Contains(t.FullName)
            && (!rules.Includes(t)
            || (t.Database is { } name && !ConfigText.Items(config.All["database.names"]).Contains(name))));
        return stored with
        {
            Queue = stored.Queue.Add(added.Select(table => TableSnapshot.OfNew(table.FullName))),
        };
    }

    private async Task<CaptureOffset> ResyncAsync(
        CaptureOffset start, List<LogGap> gaps, CancellationToken cancellation)
    {
        var tables = gaps.SelectMany(gap => gap.Tables ?? []);
        if (gaps.Exists(gap => gap.Tables is null))
        {
            await using (var view = await database.OpenViewAsync(0, null, cancellation))
                start = start with { Log = view.Position, Stored = start.Stored with { Source = view.State } };
            tables = (await source.CapturedAsync(database, cancellation)).Select(table => table.FullName);
        }

        return gaps.Count == 0 ? start : start with
        {
            Queue = start.Queue.Add(tables.Distinct().Select(TableSnapshot.Resync)),
        };
    }

    /// <summary>Reads tables as they are now, and keeps the position, so that no change in between is lost.</summary>
    private async Task<CaptureOffset> AgainAsync(
        CaptureOffset start, IEnumerable<(SourceTable, TableSnapshot)> reads, CancellationToken cancellation)
    {
        context.Progress.Enter(ConnectorState.Snapshot);
        await using var view = await database.OpenViewAsync(_readers, start.Log, cancellation);
        return await KeyRanges.RunAsync(context, view, start, reads, cancellation);
    }
}
