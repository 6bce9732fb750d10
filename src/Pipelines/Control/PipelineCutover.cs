using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Verifying;

namespace Millrace.Pipelines.Control;

/// <summary>Decides whether a target can take its source's place, and advances its sequences.</summary>
internal sealed class PipelineCutover(IConnectors connectors, string name)
{
    public async Task<PipelineVerdict> RunAsync(CancellationToken cancellation)
    {
        // Changes that were committed before the request reach the journal first, so any later one is a new write.
        await CatchUpAsync(cancellation);
        var stored = new StoredPipeline(connectors, name);
        if (stored.Status.Tables.Where(table => table.State == PipelineTable.SetAside).ToList() is [_, ..] aside)
            return new PipelineVerdict(false, [.. (aside[0].Reason ?? "").Split('\n'),
                $"Do not switch: these tables are set aside: {NameList.Of(aside.Select(table => table.Name))}."]);
        var filtered = stored.Status.Tables.Select(table => table.Name)
            .Where(table => stored.Definition.Rules.GetValueOrDefault(table)?.Where is not null).ToList();
        if (filtered.Count > 0)
            return new PipelineVerdict(false, [$"Do not switch: --where leaves out rows of {NameList.Of(filtered)}."]);

        var capture = await connectors.ConfigAsync(stored.Status.Capture, cancellation);
        var (verdict, isWritten) = await CompareAsync(capture, cancellation);
        var obstacle = isWritten ? "the source is still being written. Stop its writers, and run the cutover again"
            : verdict.IsEqual ? WhatIsLeftOut(capture) : "the target differs";
        if (obstacle is not null)
            return new PipelineVerdict(false, [.. verdict.Report, $"Do not switch: {obstacle}."]);
        var sequences = stored.Pair.HasDefinitions ? await AdvanceSequencesAsync(capture, cancellation) : null;
        List<string> report =
        [
            .. verdict.Report,
            .. new PipelineStates(connectors).Of(name).Warnings.Select(warning => $"warning: {warning}"),
            .. (await OutdatedAsync(stored, cancellation)).Select(
                table => $"warning: {table} is no longer followed, so its copy in the target may be outdated"),
            "not copied: views, triggers, procedures and grants; between products, also the generated columns that the "
                + "source does not publish, and the defaults, indexes and constraints that migrations have added",
            sequences is null ? "sequences are not copied between these databases"
                : $"sequences advanced: {sequences.Count}",
            .. (sequences?.Missing ?? []).Select(column => $"the target does not count {column}. "
                + "Fix: make it an identity or AUTO_INCREMENT column"),
        ];
        if (sequences is { Missing.Count: > 0 })
            return new PipelineVerdict(false, [.. report, "Do not switch: inserts would fail in the target."]);
        var selectsAll = stored.Definition is { Tables: [] or ["*"], Exclude: [] }
            && Definitions.SourceProperties.TablesIn(stored.Capture) is not null;
        var rows = selectsAll ? "every row of the source" : "every row of the selected tables; no other is compared";
        if (sequences is null && stored.Pair is { Source.HasDocuments: false, Target.IsRelational: true })
            return new PipelineVerdict(true, [.. report, $"The target has {rows}. Before you switch, "
                + "give it the source's identities and sequences, and advance them past the copied values."]);
        return new PipelineVerdict(true, [.. report, $"It is safe to switch: the target has {rows}."]);
    }

    /// <summary>The tables that were copied and then left out, if the target has its own checkpoint.</summary>
    private async Task<IEnumerable<string>> OutdatedAsync(StoredPipeline stored, CancellationToken cancellation)
    {
        var target = new TargetChecks(connectors, stored.Pair, await connectors.ConfigAsync(name, cancellation));
        if (await target.CheckpointAsync(cancellation) is not { } checkpoint)
            return [];
        return Core.TargetState.Parse(checkpoint.State)
            .NamesOf(table => table is { Phase: Core.TablePhase.Deselected, IsOwned: true })
            .Select(table => table.FullName).Order(StringComparer.Ordinal);
    }

    /// <summary>The capture's properties count, since a user may have set more there than the definition has.</summary>
    private static string? WhatIsLeftOut(ConnectorConfig capture) => capture.Given
        .Where(property => property.Value is not ("" or "none"))
        .Select(property => property.Key.Split('.') switch
        {
            ["column", "mask" or "truncate", ..] => "the target has masked columns",
            ["column" or "field", "include" or "exclude", "list"] => "the target lacks the excluded columns",
            ["skipped", "operations"] or ["snapshot", "select", ..] => $"{property.Key} leaves rows out",
            _ => null,
        })
        .FirstOrDefault(obstacle => obstacle is not null);

    private async Task CatchUpAsync(CancellationToken cancellation)
    {
        if (await new PipelineWait(connectors, name).CatchUpAsync(cancellation) is { } reason)
            throw new PipelineException(new ConnectorRefusal(
                RefusalKind.Conflict, $"a cutover needs a pipeline that is following its source, but {reason}"));
    }

    /// <summary>The journal is read meanwhile, because it is trimmed behind its targets.</summary>
    private async Task<(PipelineVerdict Verdict, bool IsWritten)> CompareAsync(
        ConnectorConfig capture, CancellationToken cancellation)
    {
        using var journal = new CaptureJournal(capture, connectors.BootstrapServers);
        var start = await EndAsync();
        using var reader = journal.ReadAfter(start, JournalContent.Rows);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var end = long.MaxValue;
        var watching = FindWriteAsync();
        try
        {
            var verdict = await new PipelineVerification(connectors, name).RunAsync(repairs: false, cancellation);
            await CatchUpAsync(cancellation);
            Volatile.Write(ref end, (await EndAsync()).Offset);
            return (verdict, await watching);
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAny(watching);
        }

        async Task<JournalPosition> EndAsync() => await journal.EndAsync(cancellation)
            ?? throw new IOException($"the journal of pipeline {name} has been deleted");

        async Task<bool> FindWriteAsync()
        {
            for (var offset = start.Offset; offset < Volatile.Read(ref end);)
            {
                foreach (var entry in await reader.ReadAsync(stop.Token))
                {
                    if (entry is not CommitEntry commit)
                        return true;
                    offset = commit.Position.Offset;
                }
            }
            return false;
        }
    }

    private async Task<AdvancedSequences?> AdvanceSequencesAsync(
        ConnectorConfig capture, CancellationToken cancellation)
    {
        var sink = await connectors.ConfigAsync(name, cancellation);
        if (((SinkPlugin)connectors.Plugins.Of(sink.Given)).Sink is not ISchemaPlanner planner)
            return null;
        var position = new PipelineStates(connectors).ReportsOf(name).Run.Position;
        await using var view = await ((ICapturePlugin)connectors.Plugins.Of(capture.Given))
            .CopySourceOf(capture, _ => { }).OpenViewAsync(readers: 1, position?.Source, cancellation);
        return await planner.AdvanceSequencesAsync(sink, capture, view, cancellation);
    }
}
