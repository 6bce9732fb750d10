using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>What the rules that remember their tables share in one session.</summary>
internal sealed record RuleSession(TargetContext Context, TableRules Rules, PipelineOptions Options, RuleState State)
{
    public TypedChanges Changes { get; } = new();
}
