using Millrace.Pipelines.Core;

namespace Millrace.Pipelines.Targets;

/// <summary>
/// Makes some tables of a target equal to a view of the source, whatever they contain. From its beginning until the
/// switch, the pipeline writes no change to them. Only a table that keeps its extra rows gets the changes before the
/// view: before the switch, or as <see cref="Overwritten"/> says. Each partial table is among those. An interrupted
/// copy is ordered again with a later view, and keeps what it has loaded where that is still right.
/// </summary>
internal interface ITableCopy : IAsyncDisposable
{
    /// <summary>Whether the pipeline may write other tables during <see cref="StageAsync"/>.</summary>
    bool RunsBesideWrites { get; }

    /// <summary>Whether later attempts may finish some of its tables, and follow those, before they copy the others.
    /// </summary>
    bool IsDivisible => false;

    /// <summary>Whether an interruption discards all rows that it has loaded.</summary>
    bool RestartsLoads => false;

    /// <summary>
    /// The full names of the tables that keep their extra rows, and that <see cref="StageAsync"/> writes in place. They
    /// get their changes before that, so that no older change replaces a copied row.
    /// </summary>
    IEnumerable<string> Overwritten => [];

    /// <summary>Whether <see cref="StageAsync"/> returns by itself soon after <see cref="ViewLimit.IsExpired"/>.
    /// </summary>
    bool StopsAtExpiry => false;

    /// <summary>Whether it has then left rows to a later view, so that no switch may follow.</summary>
    bool IsPartial => false;

    /// <summary>Whether it needs <see cref="IndexAsync"/> before the switch.</summary>
    bool DefersIndexes => false;

    /// <summary>
    /// Takes a step of a history's long fill, which needs no view, and returns whether another step follows. All tables
    /// get their changes between the steps, and a new copy then replaces this one. Null without such a fill.
    /// </summary>
    Func<CancellationToken, Task<bool>>? FillStep => null;

    /// <summary>
    /// How far a table is loaded; null unless it is loaded in the order of its key or as a <see cref="FirstLoad"/>.
    /// The pipeline stores that before <see cref="StageAsync"/>, and after <see cref="ConfirmAsync"/>.
    /// </summary>
    Watermark? WatermarkOf(string table) => null;

    /// <summary>Loads the rows that differ beside the old ones. The view is closed afterwards.</summary>
    Task StageAsync(CancellationToken cancellation);

    /// <summary>Throws if the target has lost loaded rows. It leaves the target's transaction open.</summary>
    Task ConfirmAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Indexes the loaded tables without the view. It runs beside writes if the load does.</summary>
    Task IndexAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Puts the rows in place, in the target's open transaction or a new one, and leaves that open.</summary>
    Task SwitchAsync(CancellationToken cancellation);

    /// <summary>After the commit: adds the missing indexes and constraints, and removes what was staged.</summary>
    Task FinishAsync(CancellationToken cancellation);
}
