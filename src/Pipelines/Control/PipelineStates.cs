using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using static Millrace.Pipelines.Control.PipelineProperties;

namespace Millrace.Pipelines.Control;

/// <summary>Derives the status of pipelines from that of their connectors, as it is when this is created.</summary>
public sealed class PipelineStates(IConnectors connectors)
{
    /// <summary>The findings after which a target can differ from its source although nothing fails.</summary>
    private static readonly string[] Alarming =
    [
        "table_new", "column_added", "column_changed", "column_no_longer_hidden", "key_changed", "key_not_sent",
        "old_key_not_sent", "snapshot_failed", "rows_left_behind", "definition_changed", "target_shared",
        "migration_incomplete", "foreign_key_cascade", "truncate_skipped", "row_security",
    ];

    /// <summary>Those of them that concern only the topics if the target follows migrations.</summary>
    private static readonly string[] Migrated = ["key_changed", "rows_left_behind"];

    private readonly IReadOnlyList<ConnectorReport> _reports = connectors.States;

    public List<PipelineStatus> All() => [.. _reports.Select(StatusOf).OfType<PipelineStatus>()];

    /// <exception cref="PipelineException">There is no such pipeline.</exception>
    public PipelineStatus Of(string name) => _reports.Where(it => it.Name == name).Select(StatusOf).FirstOrDefault()
        ?? throw new PipelineException(new ConnectorRefusal(RefusalKind.NotFound, $"Pipeline {name} not found"));

    private PipelineStatus? StatusOf(ConnectorReport sink)
    {
        if (sink.Type != ConnectorType.Sink || connectors.Properties(sink.Name) is not { } properties
            || !properties.TryGetValue(Capture, out var capture))
            return null;
        var source = _reports.FirstOrDefault(report => report.Name == capture)
            ?? new ConnectorReport(capture, "FAILED", $"its source connector {capture} has been deleted");
        ConnectorReport[] both = [source, sink];
        var stage = properties.GetValueOrDefault(Stage);
        var isPaused = Array.Exists(both, it => it.State is "PAUSED" or "STOPPED");
        var (state, problem) =
            Array.Find(both, it => it.State == "FAILED") is { } failed ? ("failed", failed.Trace)
            : properties.TryGetValue(Refused, out var refusal) ? ("failed", refusal)
            : isPaused ? ("paused", null)
            : Array.Find(both, it => it is { State: "RESTARTING", Trace: not MigrationWaits }) is { } retrying
                ? ("retrying", retrying.Trace)
            : (stage ?? "following", null);
        var (from, to) = (properties.GetValueOrDefault(From, ""), properties.GetValueOrDefault(To, ""));
        return new PipelineStatus(sink.Name, state, from, to, capture)
        {
            // A copy that skipped records would differ from its source.
            Problem = problem?.Replace(
                $"restart the task, or set errors.tolerance=all and {SinkProperties.DeadLetters}",
                "resume the pipeline", StringComparison.Ordinal),
            LagSeconds = source.LagSeconds is { } lag && stage != Copying
                ? Math.Round(Math.Max(lag, sink.LagSeconds ?? 0), 1) : null,
            CopiedRows = stage != Copying ? null : sink.Topics
                .Where(it => it.Topic != properties.GetValueOrDefault(SinkProperties.Transactions))
                .Sum(it => it.Committed),
            EstimatedRows = stage == Copying && long.TryParse(properties.GetValueOrDefault(Rows), out var rows)
                ? rows : null,
            Snapshot = stage == Copying ? null : source.Snapshot,
            Tables = PipelineTables.Of(source, sink, properties),
            Warnings = [.. both.SelectMany(it => it.Findings).Where(finding => Alarming.Contains(finding.Name)
                    && !(Migrated.Contains(finding.Name) && properties.ContainsKey(PipelineMigrations.Enabled))
                    && !(finding.Name == "foreign_key_cascade" && CascadeCheck.IsNeeded(properties)))
                .Select(finding => $"{finding.Problem}. Fix: {finding.Cure}")],
        };
    }
}
