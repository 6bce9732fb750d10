using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>What the rules of a table decide for one change.</summary>
internal enum RuleOutcome
{
    Write,

    /// <summary>An update lacks values, and the target may not have its row. Only a refusal would show that.</summary>
    WriteIfStored,

    /// <summary>The change does not concern the target.</summary>
    Skip,

    /// <summary>Only a copy can bring the change.</summary>
    Copy,
}

internal readonly record struct RuleResult(RuleOutcome Outcome, TypedChange Change)
{
    public bool MayBeWritten => Outcome is RuleOutcome.Write or RuleOutcome.WriteIfStored;
}
