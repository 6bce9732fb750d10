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

/// <summary>The further columns and the longer key with which a rule stores a table.</summary>
internal interface ITableLayout
{
    DescribedTable Describe(DescribedTable table);

    /// <summary>Returns what makes the target's rows of one read; null if the target's own copy gets none.</summary>
    Func<TypedChange, ChangeEntry>? NewLoader();
}

/// <summary>What a rule adds to a copy. Each step follows the target's own.</summary>
internal sealed record CopySteps
{
    public static CopySteps None { get; } = new();

    /// <summary>Returns null for a table that the rule stores as the source has it.</summary>
    public Func<JournalTable, ITableLayout?> LayoutOf { get; init; } = _ => null;

    /// <summary>Changes the order that the target gets.</summary>
    public Func<CopyOrder, CopyOrder> Amend { get; init; } = order => order;

    /// <summary>Whether all other tables must wait until the switch.</summary>
    public bool IsExclusive { get; init; }

    /// <summary>It may throw a <see cref="TableRefusedException"/>.</summary>
    public Action<ITableCopy> Begun { get; init; } = _ => { };

    public Func<CancellationToken, Task> Staged { get; init; } = _ => Task.CompletedTask;

    public Action Switched { get; init; } = () => { };

    public Action Finished { get; init; } = () => { };

    /// <summary>It also follows a copy that has failed.</summary>
    public Action Ended { get; init; } = () => { };
}
