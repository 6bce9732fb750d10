using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Targets;

/// <summary>
/// Makes some tables of a target equal to a view of the source, whatever they contain. From its beginning until the
/// switch, the pipeline writes no change to them. Only a table that is <see cref="Bounded"/> or keeps its extra rows
/// gets the changes before the view: before the switch, or as <see cref="Overwritten"/> says. An interrupted copy is
/// ordered again with a later view, and keeps what it has loaded where that is still right.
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

    /// <summary>
    /// The full names of the tables in which it replaces only the rows within <see cref="CopyOrder.BoundsOf"/>. They
    /// get their changes up to the view before the switch.
    /// </summary>
    IEnumerable<string> Bounded => [];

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
    /// How far a table is loaded; null unless it is loaded in the order of its key. The pipeline stores that before
    /// <see cref="StageAsync"/>, and after <see cref="ConfirmAsync"/>.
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

internal sealed record CopyOrder(ISourceSnapshot View, IReadOnlyList<DescribedTable> Tables, ICopyProgress Progress)
{
    /// <summary>How many tables or ranges are loaded or indexed at once.</summary>
    public int Jobs { get; init; } = 1;

    /// <summary>
    /// Whether the copy's DDL, its rows and its switch all join the target's open transaction, or a new one, and
    /// commit nothing. The view has its rows in memory, so no lock waits for the source's.
    /// </summary>
    public bool IsAtomic { get; init; }

    /// <summary>The view's reads pass it by themselves. Whoever has a query read rows counts those here.</summary>
    public CopyPace? Pace { get; init; }

    /// <summary>Null if the view may stay open for any time.</summary>
    public ViewLimit? Limit { get; init; }

    /// <summary>The journal's era at the view. A database of another era can use the same ids otherwise.</summary>
    public int Era { get; init; }

    /// <summary>The view's <see cref="JournalPosition.CurrentAtMs"/>.</summary>
    public long CurrentAtMs { get; init; }

    /// <summary>Whether earlier batches have finished some tables of the target's first copy.</summary>
    public bool ContinuesFirstCopy { get; init; }

    /// <summary>Whether further tables await a later view.</summary>
    public bool HasLaterBatch { get; init; }

    /// <summary>The tables that this pipeline has never written. One that has rows in the target is refused.</summary>
    public IReadOnlySet<string> Foreign { get; init; } = new HashSet<string>();

    /// <summary>The names that migrations have given. They are foreign to a target that leaves those to a copy.
    /// </summary>
    public IReadOnlySet<string> NewNames { get; init; } = new HashSet<string>();

    /// <summary>The tables that were never complete, so that no reader relies on them. They load in place.</summary>
    public IReadOnlySet<string> Incomplete { get; init; } = new HashSet<string>();

    /// <summary>The tables that the pipeline follows or copies, and that foreign keys may refer to.</summary>
    public IReadOnlySet<string> Current { get; init; } = new HashSet<string>();

    /// <summary>
    /// The migrations that the target has not got, in their order. They tell a rename from a drop. Some may be
    /// unknown, and an interrupted copy may have followed some.
    /// </summary>
    public IReadOnlyList<Migration> Missed { get; init; } = [];

    /// <summary>The followed tables that the source has dropped meanwhile.</summary>
    public IReadOnlyList<JournalTable> Dropped { get; init; } = [];

    /// <summary>Whether the capture selects a full name that the source does not have.</summary>
    public Func<string, bool> IsAbsent { get; init; } = _ => false;

    /// <summary>Whether the table of a full name keeps the rows that the view lacks.</summary>
    public Func<string, bool> KeepsExtraRows { get; init; } = _ => false;

    /// <summary>Those of these tables whose settings keep the rows, which not even a consent to drops removes.
    /// </summary>
    public IReadOnlySet<string> Archives { get; init; } = new HashSet<string>();

    /// <summary>The tables with a mode. A target that keeps their rows widens their columns in place.</summary>
    public IReadOnlySet<string> Versioned { get; init; } = new HashSet<string>();

    /// <summary>False if the view may withhold a table's rows, because a rule above the target compares them.</summary>
    public Func<string, bool> ReportsExtraRows { get; init; } = _ => true;

    /// <summary>
    /// Whether each row that only the target has is the user's, unless <see cref="ChangesOf"/> deletes it. A target
    /// that replaces its tables must look for such rows, and keep them as one of <see cref="ITableCopy.Overwritten"/>.
    /// </summary>
    public Func<string, bool> MayHaveUsersRows { get; init; } = _ => false;

    /// <summary>The header of a change among <see cref="ChangesOf"/> whose values a rule could not convert.</summary>
    public const string Unfit = "__millrace.unfit";

    /// <summary>Reads the changes of a table's rows from the target's position to the view's.</summary>
    public Func<string, CancellationToken, IAsyncEnumerable<List<ChangeEntry>>> ChangesOf { get; init; } =
        (_, _) => AsyncEnumerable.Empty<List<ChangeEntry>>();

    /// <summary>Whether a table lacks only those changes and migrations, and no rule changes its values.</summary>
    public Func<string, bool> IsOnlyBehind { get; init; } = _ => false;

    /// <summary>Whether the target is certain to get a table's column with the journal's values.</summary>
    public Func<string, string, bool> KeepsValues { get; init; } = (_, _) => true;

    /// <summary>Reads the migrations among a table's <see cref="ChangesOf"/>, as the journal has them.</summary>
    public Func<string, CancellationToken, IAsyncEnumerable<ChangeEntry>> MigrationsOf { get; init; } =
        (_, _) => AsyncEnumerable.Empty<ChangeEntry>();

    /// <summary>Whether a copied table may have lost rows without events, as in a gap.</summary>
    public Func<string, bool> MayHaveLostRows { get; init; } = _ => false;

    /// <summary>Whether a table's copy may delete more rows than it can save, whoever has written them.</summary>
    public Func<string, bool> HasConsent { get; init; } = _ => true;

    /// <inheritdoc cref="TableProgress.AsksBeforeDeleting"/>
    public Func<string, bool> AsksBeforeDeleting { get; init; } = _ => false;

    /// <inheritdoc cref="TableProgress.MayBeOnlyCopy"/>
    public Func<string, bool> MayBeOnlyCopy { get; init; } = _ => false;

    /// <summary>Names the partitions that a copied table has lost, unless a user has requested its copy.</summary>
    public Func<string, string?> DroppedPartitionOf { get; init; } = _ => null;

    /// <summary>A condition in the source's SQL, outside which a table's rows need no copy; null for none.</summary>
    public Func<string, string?> BoundsOf { get; init; } = _ => null;

    /// <summary>The columns that a copied table has gained, for which its old rows lack the source's values.</summary>
    public Func<string, IReadOnlyList<string>> AddedColumnsOf { get; init; } = _ => [];

    /// <summary>The former names of a copied table's columns that migrations have dropped, renamed or retyped.
    /// </summary>
    public Func<string, IReadOnlyList<string>> ChangedColumnsOf { get; init; } = _ => [];

    /// <summary>The row filters in the source's SQL. The view applies them to its reads, but not to queries.</summary>
    public Dictionary<string, string> Filters { get; init; } = [];

    /// <summary>For each table that the user has given another name, its earlier rules, oldest first.</summary>
    public Dictionary<string, IReadOnlyList<TableRule>> Former { get; init; } = [];
}

/// <summary>What a copy needs to divide a table among several views, each of which has a longest age.</summary>
/// <param name="View">The present view's place in the journal.</param>
/// <param name="Tables">The tables that may be divided, each with its watermark if that is still valid.</param>
/// <param name="ReadAfter">Reads the journal from a watermark's view to the present one.</param>
internal sealed record ViewLimit(
    JournalPosition View, IReadOnlyDictionary<string, Watermark?> Tables, Func<bool> IsExpired,
    Func<JournalPosition, CancellationToken, IAsyncEnumerable<List<JournalEntry>>> ReadAfter)
{
    /// <summary>For a rule that rewrites some tables, so that the journal's changes do not fit their rows.</summary>
    public ViewLimit Without(IEnumerable<string> tables) =>
        this with { Tables = Tables.ExceptBy(tables, table => table.Key).ToDictionary() };
}

/// <summary>Any thread may report. Each report also shows that the copy's connections are alive.</summary>
internal interface ICopyProgress
{
    /// <summary>More rows are loaded, or were found equal. 0 reports any other finished step.</summary>
    void Advance(string table, long rows);

    /// <summary>The table has its rows, and gets its indexes.</summary>
    void Index(string table);
}
