using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Millrace.Connect.Cdc.Signals;

/// <summary>
/// The tables left for incremental snapshots; the first may be partly read. Immutable. Stored with each position, so
/// that a snapshot resumes after a crash.
/// </summary>
internal sealed record SnapshotQueue
{
    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    };

    public static SnapshotQueue Empty { get; } = new();

    public IReadOnlyList<TableSnapshot> Tables { get; init; } = [];

    public bool IsPaused { get; init; }

    /// <summary>Tables captured besides those that the configuration names.</summary>
    public IReadOnlyList<string> AddedTables { get; init; } = [];

    /// <summary>Whether a migration has been published, so that older events may not fit their tables.</summary>
    public bool HasMigrated { get; init; }

    /// <summary>How many whole tables have been read beside the stream. Counted only with migrations.</summary>
    public long FinishedReads { get; init; }

    /// <summary>What the topics lack or have too much until their tables are read again; null for nothing.</summary>
    public IReadOnlyList<TopicFault>? Faults { get; init; }

    /// <summary>The latest columns that migrations have added beside hidden ones, as schema.table.column.</summary>
    public IReadOnlyList<string>? NewColumns { get; init; }

    /// <summary>The next offset to read from the signal topic; null before it is first read.</summary>
    public long? SignalOffset { get; init; }

    public static SnapshotQueue FromJson(JsonObject? json) => json.Deserialize<SnapshotQueue>(Options) ?? Empty;

    public JsonObject ToJson() => JsonSerializer.SerializeToNode(this, Options)!.AsObject();

    /// <summary>Adds tables; one that is already queued starts over. Only a resync replaces a required read.</summary>
    public SnapshotQueue Add(IEnumerable<TableSnapshot> tables)
    {
        var added = tables.Select(t => t.IsWhole && this.FaultsOf(t.Table).Any() ? t with { Repairs = true } : t)
            .ToList();
        var byName = added.ToLookup(t => t.Table);
        var staying = Tables.Where(t => byName[t.Table].All(a => t.IsRequired && !a.IsResync));
        return this with { Tables = [.. staying, .. added] };
    }

    /// <summary>Adds a read of all rows, unless a required one has not begun. An earlier backfill starts over.
    /// </summary>
    public SnapshotQueue WithBackfill(string table)
    {
        var backfill = new TableSnapshot(table, "migration") { IsAttach = true };
        var isDue = Tables.Any(
            t => t.Table == table && t is { IsRequired: true, IsRead: false, Chunks: 0, Filter: null, Select: null });
        return isDue ? this
            : this with { Tables = [.. Tables.Where(t => t.Table != table || t.Signal != backfill.Signal), backfill] };
    }

    /// <summary>Forgets the bounds of a table's unfinished reads. Its ranges become one read again.</summary>
    public SnapshotQueue Restart(string table) => this with
    {
        Tables = [.. Tables.Select(t => t.Table != table || t.IsRead ? t
            : t with { Key = null, Last = null, Maximum = null, Rows = 0, Chunks = 0 }).Distinct()],
    };

    public SnapshotQueue WithFirst(TableSnapshot table) => this with { Tables = [table, .. Tables.Skip(1)] };

    public SnapshotQueue WithoutFirst() => this with { Tables = [.. Tables.Skip(1)] };
}

/// <summary>A table to read, and the progress so far.</summary>
/// <param name="Table">The table as schema.table.</param>
/// <param name="Signal">The ID of the signal that requested the snapshot.</param>
internal sealed record TableSnapshot(string Table, string Signal)
{
    /// <summary>Stands for the signal of the reads that an initial or blocking snapshot has left.</summary>
    public const string InitialSignal = "initial";

    /// <summary>Stands for the signal of the reads that follow a gap or a new table.</summary>
    public const string ResyncSignal = "resync";

    /// <summary>
    /// Whether the table has lost changes: it must be read completely, and keys without a row must be deleted from its
    /// topic.
    /// </summary>
    public bool IsResync { get; init; }

    /// <summary>Whether the topic has never had these rows, such as those of an attached partition.</summary>
    public bool IsAttach { get; init; }

    /// <summary>For a journal: the id of the attached partition whose rows are all that it lacks.</summary>
    public string? Partition { get; init; }

    /// <summary>Whether this is the only record that the topic lacks rows, so a signal must not discard it.</summary>
    [JsonIgnore]
    public bool IsRequired => IsResync || IsAttach;

    /// <summary>Whether the table is new to the connector, so that its topic has missed no change.</summary>
    public bool IsNew { get; init; }

    /// <summary>Whether it reads all rows, and has read none before the last fault of its table.</summary>
    public bool Repairs { get; init; }

    /// <summary>Whether nothing limits the rows that are left to read.</summary>
    [JsonIgnore]
    public bool IsWhole => this is { Filter: null, Select: null, Last: null, Maximum: null };

    /// <summary>A condition in SQL that chooses rows.</summary>
    public string? Filter { get; init; }

    /// <summary>A SELECT that gives the rows instead of the table itself.</summary>
    public string? Select { get; init; }

    /// <summary>The column that orders the rows instead of the primary key.</summary>
    public string? SurrogateKey { get; init; }

    /// <summary>The columns that order the rows.</summary>
    public IReadOnlyList<string>? Key { get; init; }

    /// <summary>The key of the last row that is in the topic.</summary>
    public IReadOnlyList<string>? Last { get; init; }

    /// <summary>The highest key when the snapshot began; rows after it come from the stream.</summary>
    public IReadOnlyList<string>? Maximum { get; init; }

    /// <summary>Whether all rows are in the topic; keys of deleted rows may remain there.</summary>
    public bool IsRead { get; init; }

    public long Rows { get; init; }

    public int Chunks { get; init; }

    public static TableSnapshot Resync(string table) => new(table, ResyncSignal) { IsResync = true };

    public static TableSnapshot OfNew(string table) => Resync(table) with { IsNew = true };
}
