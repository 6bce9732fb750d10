using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Control;

/// <summary>A captured table as its change events describe it.</summary>
/// <param name="FullName">Its name in signals.</param>
/// <param name="Name">Its name without the schema.</param>
/// <param name="Row">The schema of its rows; null for a collection of documents.</param>
/// <param name="Key">The fields of its key; empty if it has none.</param>
public sealed record TableShape(string FullName, string Name, string Topic, Schema? Row, IReadOnlyList<string> Key)
{
    /// <summary>The fields of each unique constraint whose columns are all captured and not masked.</summary>
    public IReadOnlyList<IReadOnlyList<string>> UniqueKeys { get; init; } = [];
}

/// <summary>Asks a CDC connector's database for its tables and its position, for those who read the topics.</summary>
public sealed class CaptureProbe(IConnectors connectors, ConnectorConfig source)
{
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(5), StallTimeout = TimeSpan.FromSeconds(60);

    private static readonly ExponentialBackoff Pauses = new(FirstMs: 2, MaxMs: 200);

    /// <summary>Whether the connector follows a database's log, which the other members need.</summary>
    public bool ReadsLog => connectors.Plugins.Of(source.Given) is ICapturePlugin
        && source.All.GetValueOrDefault(SnapshotProperties.Mode) != "initial_only";

    public SourceScheme Scheme => connectors.Plugins.SourceOf(source);

    /// <summary>Whether a connector in this state needs nobody's help, so that it is worth a wait.</summary>
    public static bool ContinuesByItself(string state) => state is "RUNNING" or "UNASSIGNED" or "RESTARTING";

    public async Task<List<TableShape>> TablesAsync(CancellationToken cancellation)
    {
        await using var scanner = NewScanner();
        await scanner.OpenAsync(cancellation);
        var tables = new List<TableShape>();
        foreach (var name in scanner.Tables)
        {
            if (await scanner.DescribeAsync(name, cancellation) is not { } table)
                continue;
            var row = table.HasOwnEnvelope ? null : table.ValueSchema.Fields!.First(it => it.Name == "after").Schema;
            var fields = table.Columns.Where(it => it.Constant is null).ToDictionary(it => it.Name, it => it.FieldName);
            var unique = scanner.UniqueKeysOf(name).Where(key => key.All(fields.ContainsKey));
            tables.Add(new TableShape(name, table.Table, table.Topic, row, [.. table.Keys.Select(it => it.FieldName)])
            {
                UniqueKeys = [.. unique.Select(key => Array.ConvertAll(key, column => fields[column]))],
            });
        }
        return tables;
    }

    /// <summary>Waits until the connector has written all that the database has committed, and ended its snapshots.
    /// </summary>
    /// <param name="report">Receives what it is waiting for, once, if that takes long.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Why it has stopped waiting before that; null if it has not.</returns>
    public async Task<string?> AwaitAsync(Action<string> report, CancellationToken cancellation)
    {
        if (JournalProperties.HasJournal(source.Given) && !source[JournalProperties.WritesTopics])
            return $"connector {source.Name} writes no topics";
        var (end, parse) = await EndAsync(cancellation);
        var journaled = await JournalEndAsync(cancellation);
        var waiting = Stopwatch.StartNew();
        var (progress, progressAt) = ("", TimeSpan.Zero);
        var (hasReported, hasRows) = (false, false);
        for (var attempt = 0; ; await Task.Delay(Pauses.Delay(attempt++), cancellation))
        {
            var state = connectors.States.FirstOrDefault(it => it.Name == source.Name);
            if (state is null || !ContinuesByItself(state.State))
                return $"connector {source.Name} is {state?.State ?? "MISSING"}";
            if (CaptureReport.Of(state).Topics is { Phase: RunPhase.Failed })
                return $"connector {source.Name} has stopped writing its topics";
            if (!hasRows && await WrittenAsync(state, journaled) is { } stored)
            {
                var queue = SnapshotQueue.FromJson(stored["incremental_snapshot"] as JsonObject);
                if (queue is { IsPaused: true, Tables.Count: > 0 })
                    return $"connector {source.Name} has paused a snapshot";
                hasRows = stored["snapshot_completed"]?.GetValue<bool>() != false && stored["resync"] is null
                    && queue.Tables.Count == 0;
                if (hasRows && Covers(stored.ToJsonString()))
                    return null;
            }
            if (hasRows && state.Reached is { } reached && Covers(reached))
                return null;
            if ($"{state.Reached} {state.Snapshot} {state.Changes}" is var now && now != progress)
                (progress, progressAt) = (now, waiting.Elapsed);
            if (waiting.Elapsed - progressAt > StallTimeout)
                return $"connector {source.Name} has made no progress for {StallTimeout.TotalSeconds} seconds";
            if (!hasReported && waiting.Elapsed > ReportAfter)
                report($"waiting for connector {source.Name} to "
                    + (state.Snapshot is null ? "reach the end of the log" : $"end its snapshot ({state.Snapshot})"));
            hasReported = waiting.Elapsed > ReportAfter;
        }

        bool Covers(string position) => parse(Encoding.UTF8.GetBytes(position)).Covers(end);
    }

    /// <summary>The position that the topics have, with its snapshots; null if that is not known yet.</summary>
    /// <param name="journaled">The topics must pass it, because a signal does not move the source's position.</param>
    private async Task<JsonObject?> WrittenAsync(ConnectorReport state, JournalPosition? journaled)
    {
        if (!JournalProperties.HasJournal(source.Given))
            return (await connectors.OffsetsAsync(source.Name)).Value is [{ Offset: var stored }] ? stored : null;
        if (state.Reached is null || CaptureReport.Of(state).Topics is not { Position: { } at } topics)
            return null;
        var isBehind = (at.Journal == journaled?.Journal && at.Offset < journaled.Offset)
            || RepairRequest.AllOf(source.Given).Exists(request => request.Id > topics.RepairId);
        return isBehind ? null : JsonNode.Parse(at.Source) as JsonObject;
    }

    private async Task<JournalPosition?> JournalEndAsync(CancellationToken cancellation)
    {
        if (!JournalProperties.HasJournal(source.Given))
            return null;
        using var journal = new CaptureJournal(source, connectors.BootstrapServers);
        return await journal.EndAsync(cancellation);
    }

    private async Task<(LogPosition End, Func<byte[], LogPosition> Parse)> EndAsync(CancellationToken cancellation)
    {
        await using var scanner = NewScanner();
        await scanner.OpenAsync(cancellation);
        return (await scanner.EndAsync(cancellation), scanner.Access.Parse);
    }

    private ITableScanner NewScanner() => ((ICapturePlugin)connectors.Plugins.Of(source.Given))
        .NewVerification(source, connectors.BootstrapServers).NewScanner();
}
