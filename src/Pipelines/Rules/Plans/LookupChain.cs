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

namespace Millrace.Pipelines.Rules.Plans;

/// <summary>One rule that decides by the target's rows, with all that follows it. Owned by one session.</summary>
/// <param name="rule">Null at the end of the chain, where only the target follows.</param>
internal sealed class LookupChain(ITarget target, ILookupRule? rule = null, LookupChain? next = null) : IRuleOutput
{
    public IEnumerable<ILookupRule> Rules => rule is null || next is null ? [] : next.Rules.Prepend(rule);

    /// <summary>Puts another rule in front.</summary>
    public LookupChain After(ILookupRule earlier) => new(target, earlier, this);

    public CopyReason? CopyReasonAfter(Migration migration) =>
        rule is null || next is null ? target.CopyReasonAfter(migration) : rule.CopyReasonAfter(migration, next);

    /// <summary>Returns the changes that the target is still to get.</summary>
    public async Task<IReadOnlyList<ChangeEntry>> ApplyAsync(
        IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        rule is null || next is null ? changes
        : await next.ApplyAsync(await rule.ApplyAsync(changes, next, cancellation), cancellation);

    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        await target.WriteAsync(await ApplyAsync(changes, cancellation), cancellation);
}
