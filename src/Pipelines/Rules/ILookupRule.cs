using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>
/// A rule that decides by the rows that the target has: cascades, row ids and modes. It gets the changes that a table's
/// other rules have made. Owned by one session.
/// </summary>
internal interface ILookupRule
{
    /// <inheritdoc cref="ITarget.CopyReasonAfter"/>
    CopyReason? CopyReasonAfter(Migration migration, IRuleOutput output);

    /// <summary>Returns the changes that are still to be written. It may have written earlier ones.</summary>
    Task<IReadOnlyList<ChangeEntry>> ApplyAsync(
        IReadOnlyList<ChangeEntry> changes, IRuleOutput output, CancellationToken cancellation);

    /// <summary>Called before the target begins a copy.</summary>
    /// <exception cref="TableRefusedException">A table needs the user.</exception>
    Task<CopySteps> PlanCopyAsync(CopyOrder order, CancellationToken cancellation);
}

/// <summary>The later rules, and behind them the target.</summary>
internal interface IRuleOutput
{
    /// <inheritdoc cref="ITarget.CopyReasonAfter"/>
    CopyReason? CopyReasonAfter(Migration migration);

    /// <summary>Writes changes that the rule's next lookup must see.</summary>
    Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation);
}

/// <summary>Finds rows among all that the target has been given, by any of their columns.</summary>
internal interface IStoredRows
{
    /// <summary>A table's topic after the sink's transforms.</summary>
    string TopicOf(JournalTable table);

    IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> FindAsync(
        IEnumerable<SinkRecord> lookups, CancellationToken cancellation);
}
