using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Cutover;

/// <summary>What a pipeline leaves out by its definition and its products, when this is created.</summary>
internal sealed class PipelineScope(OpenPipeline pipeline)
{
    private readonly StoredPipeline _stored = pipeline.Stored;

    /// <summary>The last line of a cutover that has found no obstacle.</summary>
    public string Conclusion
    {
        get
        {
            var selectsAll = _stored.Definition is { Tables: [] or ["*"], Exclude: [] }
                && Definitions.SourceProperties.TablesIn(_stored.Capture) is not null;
            var rows = "every row of the " + (selectsAll ? "source" : "selected tables; no other is compared");
            return _stored.Pair is { HasDefinitions: false, Source.HasDocuments: false, Target.IsRelational: true }
                ? $"The target has {rows}. Before you switch, "
                    + "give it the source's identities and sequences, and advance them past the copied values."
                : $"It is safe to switch: the target has {rows}.";
        }
    }

    /// <summary>The ids of the findings that a comparison of all rows proves or disproves.</summary>
    public IReadOnlySet<string> Differing => _stored.Status.Findings
        .Where(it => TableCheck.IsOfComparison(it) || TableCheck.IsSuspicion(it)).Select(it => it.Id).ToHashSet();

    /// <summary>Why the pipeline as it is forbids a switch; null if it does not.</summary>
    /// <param name="disproved">The ids of the findings that the cutover's own comparison decides.</param>
    public async Task<string?> ObstacleAsync(
        CutoverReport report, IReadOnlySet<string> disproved, CancellationToken cancellation) =>
        await LeftOutAsync(report, cancellation) ?? report.Judge(
            _stored.Status.Findings.Where(it => MayBeOfTarget(it) && !IsRechecked(it) && !disproved.Contains(it.Id)));

    /// <summary>Why the target cannot have all of the source's values; null if it can.</summary>
    public async Task<string?> LeftOutAsync(CutoverReport report, CancellationToken cancellation)
    {
        report.AddCommands(_stored.Status.Commands);
        if (_stored.Status.Tables.Where(table => table.State == PipelineTable.SetAside).ToList() is [_, ..] aside)
        {
            report.Add((aside[0].Reason ?? "").Split('\n'));
            return $"these tables are set aside: {NameList.Of(aside.Select(table => table.Name))}";
        }
        if (_stored.Status.Tables.Where(it => it.State == PipelineTable.NotFollowed).ToList() is [_, ..] unfollowed)
        {
            report.Add(unfollowed.Select(table => $"{table.Reason}\n  Fix: {table.Fix}"));
            return $"these tables are not followed: {NameList.Of(unfollowed.Select(table => table.Name))}";
        }
        var filtered = _stored.Status.Tables.Select(table => table.Name)
            .Where(table => _stored.Definition.Rules.GetValueOrDefault(table)?.Where is not null).ToList();
        if (filtered.Count > 0)
            return $"--where leaves out rows of {NameList.Of(filtered)}";
        if (_stored.Definition.SourceName is not null)
            return "--source-name gives the tables other keys, and they may have the rows of other sources";
        if (_stored.Pair.Target.IsRelational && _stored.Definition is not { TablePrefix: null, TargetSchema: null })
            return "--table-prefix or --target-schema keeps the tables apart from those of other sources";
        if (_stored.Definition.Rules.Values.FirstOrDefault(rule => rule.Mode is not null) is { } versioned)
            return $"--mode keeps rows of {versioned.Table.FullName} that the source no longer has";
        if (_stored.Definition is not { Pseudonym: [], AllowColumns: [] })
            return "--pseudonym or --allow-columns hides values from the target";

        // The capture's properties count, since a user may have set more there than the definition has.
        return (await pipeline.Connectors.ConfigForAsync(_stored.Status.Capture, _stored.Name, cancellation)).Given
            .Where(property => property.Value is not ("" or "none"))
            .Select(property => property.Key.Split('.') switch
            {
                ["column", "mask" or "truncate", ..] => "the target has masked columns",
                ["column" or "field", "include" or "exclude", "list"] => "the target lacks the excluded columns",
                ["skipped", "operations"] or ["snapshot", "select", ..] => $"{property.Key} leaves rows out",
                _ => null,
            })
            .FirstOrDefault(obstacle => obstacle is not null);
    }

    public IEnumerable<string> Uncompared() => _stored.Pair.CopiesSchema ? [] :
        ["between these products only rows are copied and compared, and no indexes, sequences, views or triggers"];

    public async Task<List<string>> WarningsAsync(CancellationToken cancellation)
    {
        var target = new TargetChecks(pipeline.Connectors, _stored.Pair, pipeline.Context.Config);
        var outdated = await target.CheckpointAsync(cancellation) is not { } checkpoint ? []
            : Core.TargetState.Parse(checkpoint.State)
                .NamesOf(table => table is { Phase: Core.TablePhase.Deselected, IsOwned: true });
        return
        [
            .. _stored.Status.Findings.Where(it => !MayBeOfTarget(it) && !IsRechecked(it))
                .Select(CutoverReport.WarningOf),
            .. outdated.Select(table => table.FullName).Order(StringComparer.Ordinal).Select(
                table => $"warning: {table} is no longer followed, so its copy in the target may be outdated"),
            .. Uncompared(),
        ];
    }

    private static bool MayBeOfTarget(Finding finding) => finding is { IsWrong: true, IsOnlyOfTopic: false };

    /// <summary>
    /// Whether the cutover removes a finding's cause, or compares its subject again and reports what it finds then.
    /// </summary>
    private static bool IsRechecked(Finding finding) => finding switch
    {
        { Name: "not_capturable", IsWrong: true } => true, // The completion copies unlogged tables.
        { Name: HalfMigration.Code or PipelineStatus.Retrying } => true, // The cutover waits for the pipeline.
        { Name: "object_not_copied" or "source_code_left_out" or "definition_left_out" } => true,
        _ => finding.Name is "migration_incomplete" or "partition_index",
    };
}
