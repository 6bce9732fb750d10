using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>Checks that no other pipeline owns the tables in a target that is not relational. It changes nothing.
/// </summary>
internal sealed class OwnerPlan(IConnectors connectors, ISink target, ConnectorConfig sink)
{
    private const string NotEmpty = "target_not_empty";

    /// <summary>The cluster's other pipelines that have this target's URL. They can share a table with this one.
    /// </summary>
    private List<string> Neighbours => field ??= sink.Given.GetValueOrDefault(PipelineSettings.ToProperty) is { } url
        ? [.. connectors.States.Select(it => it.Name).Where(name => name != sink.Name
            && connectors.Properties(name)?.GetValueOrDefault(PipelineSettings.ToProperty) == url)]
        : [];

    /// <summary>Adds the refusals to a plan's findings. No finding then advises --adopt for another's rows.</summary>
    public async Task CheckAsync(List<SurveyedTable> tables, List<Finding> findings, CancellationToken cancellation)
    {
        if (await TryFindConflictsAsync(tables, cancellation) is [_, ..] conflicts)
        {
            findings.RemoveAll(it => it.Name == NotEmpty);
            findings.AddRange(conflicts);
        }
        if (Neighbours is [] || new PipelineSettings(sink.Given).SharesTables)
            return;
        var advice = $"if pipeline {string.Join(" or ", Neighbours)} writes that table, choose another name with "
            + "--rename, because equal keys would replace its rows";
        foreach (var (at, finding) in findings.Index().Where(it => it.Item.Name == NotEmpty).ToList())
            findings[at] = finding with { Cure = $"{advice}. Otherwise {finding.Cure}" };
    }

    /// <summary>Other checks explain a name that the target refuses, and the copy reads the claims again.</summary>
    private async Task<List<Finding>> TryFindConflictsAsync(List<SurveyedTable> tables, CancellationToken cancellation)
    {
        try
        {
            using var store = StoreClaims.StoreOf(target, sink);
            return store is null || tables is [] ? [] : await FindConflictsAsync(store, tables, cancellation);
        }
        catch (Exception refusal)
            when (refusal is SinkUnavailableException or ConnectorException || RecordFailure.IsOfRecord(refusal))
        {
            return [];
        }
    }

    private async Task<List<Finding>> FindConflictsAsync(
        IClaimStore store, List<SurveyedTable> tables, CancellationToken cancellation)
    {
        var (own, records) = (new Claimant(sink), new TableRecords(target, sink));
        var byPlace = tables.Select(it => it.Names).ToLookup(table => store.PlaceOf(records.RoutedTopicOf(table)));
        var claims = await store.ReadAsync([.. byPlace.Select(it => it.Key).OfType<string>()], cancellation);
        var tolerated = sink.Compatibility.RefusesSecondWriter ? [] : Neighbours;
        var rivals =
            from claim in claims
            from table in byPlace[claim.Place]
            where own.IsRival(claim, table) && !tolerated.Contains(Claimant.PipelineOf(claim))
            select (Claim: claim, Table: table);
        var exists = connectors.Properties(sink.Name) is not null;
        return [.. rivals.DistinctBy(it => it.Table).Select(it => own.ConflictOf(it.Claim, it.Table, exists))];
    }
}
