using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules;

/// <summary>What the rules that remember their tables share in one session.</summary>
internal sealed record RuleSession(TargetContext Context, TableRules Rules, PipelineOptions Options, RuleState State)
{
    public TypedChanges Changes { get; } = new();
}
