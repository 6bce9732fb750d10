using Millrace.Connect;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>Warns of a request's options that are accepted, but have no effect for its pair or its tables. Pure.
/// </summary>
internal static class IdleOptions
{
    public const string Code = "option_without_effect";

    /// <param name="wanted">The definition with the request.</param>
    public static IEnumerable<Finding> Of(PipelineRequest request, PipelineDefinition wanted, TargetProperties pair)
    {
        var keepsVersions = RuleNeeds.Modes.IsIn(wanted) || RuleNeeds.SharedTables.IsIn(wanted);
        if (wanted.ApplySessions > 1 && keepsVersions && (request.ApplySessions > 1 || request.Mode.Count > 0))
            yield return Idle("--apply-sessions", "one session writes a pipeline that has a mode or shared tables");
        if (request.IgnoreCascades == true && !pair.Source.HidesCascades)
            yield return Idle("--ignore-cascades", "this source has no cascades that its log lacks");
        if (request is { OverwriteTarget: true, Source: null })
            yield return Idle("--overwrite-target", "the pipeline keeps its source");
        if (pair.Source.HasDocuments && IsChosen(request.OnDropColumn))
            yield return Idle("--on-drop-column", "a collection has no columns");
        if (pair.Source.HasDocuments && IsChosen(request.OnDropPartition))
            yield return Idle("--on-drop-partition", "a collection has no partitions");
        if (!TargetScheme.DeliversEvents(pair.Target.Name))
            yield break;
        const string Unread = "this target cannot be read back";
        if (request.VerifyEveryMs > 0)
            yield return Idle("--verify-every", Unread);
        if (request.Compare is not (null or "off"))
            yield return Idle("--compare", Unread);
        if (request.FlowDuringCopy == true)
            yield return Idle("--flow-during-copy", "a list of changes always waits for a copy");

        static bool IsChosen(string? policy) => policy is not (null or DropPolicies.Default);
    }

    /// <param name="tables">All that the pipeline selects.</param>
    public static IEnumerable<Finding> Of(PipelineRequest request, List<SurveyedTable> tables)
    {
        const string Later = "remove it, unless it is for a later table";
        if (request.RowIds == true && tables.TrueForAll(table => table.HasKey))
            yield return Idle("--row-ids", "every copied table has a key", Later);
        if (request.FollowCascades == true && !tables.Exists(table => CascadeLink.AllOf(table.Whole).Any()))
            yield return Idle("--follow-cascades", "no copied table has a cascading foreign key", Later);
    }

    private static Finding Idle(string option, string reason, string fix = "remove it") =>
        new(Code, $"{option} has no effect: {reason}", fix) { Severity = Severity.Hint };
}
