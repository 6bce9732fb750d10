using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Millrace.Connect.Snapshots;

/// <summary>
/// The tables that are still to be read beside the stream, the first of them perhaps in part. Immutable; stored with
/// each position, so that it goes on after a crash where it was.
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

    /// <summary>The next record to read of the signal topic; null before it was first looked at.</summary>
    public long? SignalOffset { get; init; }

    public static SnapshotQueue FromJson(JsonObject? json) => json.Deserialize<SnapshotQueue>(Options) ?? Empty;

    public JsonObject ToJson() => JsonSerializer.SerializeToNode(this, Options)!.AsObject();

    /// <summary>Adds tables; one that is waiting already begins anew. Only a resync takes the place of one.</summary>
    public SnapshotQueue Add(IEnumerable<TableSnapshot> tables)
    {
        var added = tables.ToList();
        var byName = added.ToLookup(t => t.Table);
        var staying = Tables.Where(t => byName[t.Table].All(a => t.IsResync && !a.IsResync));
        return this with { Tables = [.. staying, .. added] };
    }

    public SnapshotQueue WithFirst(TableSnapshot table) => this with { Tables = [table, .. Tables.Skip(1)] };

    public SnapshotQueue WithoutFirst() => this with { Tables = [.. Tables.Skip(1)] };
}

/// <summary>One table to read, and how far that is.</summary>
/// <param name="Table">The table as schema.table.</param>
/// <param name="Signal">What asked for it.</param>
internal sealed record TableSnapshot(string Table, string Signal)
{
    /// <summary>The table has lost changes: it must be read to its end, and its topic is to have no key without a row.
    /// </summary>
    public bool IsResync { get; init; }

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

    /// <summary>The highest key when the reading began: what comes later is in the stream.</summary>
    public IReadOnlyList<string>? Maximum { get; init; }

    /// <summary>All rows are in the topic; keys of deleted ones may be left there.</summary>
    public bool IsRead { get; init; }

    public long Rows { get; init; }

    public int Chunks { get; init; }
}
