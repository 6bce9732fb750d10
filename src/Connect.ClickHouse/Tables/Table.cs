using System.Text.RegularExpressions;
using Millrace.Connect.ClickHouse.Types;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Tables;

/// <summary>A row of system.tables.</summary>
/// <param name="Views">The names of its materialized views.</param>
internal sealed record TableEntry(string Id, string Creation, string Engine, string SortingKey, string Views)
{
    public required bool HasAllYears { get; init; }
}

/// <summary>A row of system.columns.</summary>
/// <param name="Places">Whether the sorting key or the partition key uses it.</param>
internal sealed record ColumnEntry(string Name, string Type, string DefaultKind, string Comment, bool Places)
{
    public bool IsComputed => DefaultKind is "MATERIALIZED" or "ALIAS";

    public bool IsStored => DefaultKind != "EPHEMERAL";

    public SourceColumn? Source => SourceColumn.FromComment(Name, Comment);
}

/// <summary>A table as the catalog describes it. Immutable.</summary>
internal sealed partial class Table
{
    private static readonly string[] Clauses =
        ["PARTITION", "PRIMARY", "ORDER", "SAMPLE", "TTL", "SETTINGS", "COMMENT"];

    private readonly Dictionary<string, int> _indexes;

    public Table(string name, TableEntry entry, List<ColumnEntry> columns)
    {
        (Name, Entry, All) = (name, entry, columns);
        Columns = [.. columns.Where(column => !column.IsComputed)];
        Types = [.. Columns.Select(column => ColumnType.Parse(column.Type, entry.HasAllYears))];
        _indexes = Columns.Index().ToDictionary(it => it.Item.Name, it => it.Index);
        Order = Items(entry.SortingKey).ConvertAll(item => Unquoted(item is ['(', .. var inner, ')'] ? inner : item));
        if (Engine.EndsWith("ReplacingMergeTree", StringComparison.Ordinal)
            && Arguments(entry.Engine).FindAll(it => it is not ['\'', ..]) is [var version, var deleted])
            (Version, Deleted) = (IndexOf(Unquoted(version)), IndexOf(Unquoted(deleted)));
    }

    public string Name { get; }

    public TableEntry Entry { get; }

    public List<ColumnEntry> All { get; }

    /// <summary>The columns that take values.</summary>
    public ColumnEntry[] Columns { get; }

    public ColumnType[] Types { get; }

    /// <summary>The names and expressions of its ORDER BY.</summary>
    public List<string> Order { get; }

    /// <summary>The index of a ReplacingMergeTree's version column; -1 for none.</summary>
    public int Version { get; } = -1;

    /// <summary>The index of its delete flag; -1 for none.</summary>
    public int Deleted { get; } = -1;

    public string Engine => FirstToken(Entry.Engine);

    /// <summary>The columns of the source's key; none in a table that a user has prepared.</summary>
    public IEnumerable<string> Key => All.Where(column => column.Source?.IsKey == true).Select(column => column.Name);

    public bool HasDefaultOrder => Key.ToHashSet().SetEquals(Order);

    /// <summary>The columns, indexes, projections and constraints of its definition, and all that follows them.
    /// </summary>
    public (List<string> Items, string Storage) Parts
    {
        get
        {
            var creation = Entry.Creation;
            var engine = OuterTokens(creation).Last(token => token.Value == "ENGINE").Index;
            var list = creation.IndexOf(" (`", StringComparison.Ordinal) + " (".Length;
            return (Items(creation[list..]), $" {creation[engine..]}");
        }
    }

    public bool IsPartitioned => Entry.Engine.Contains(" PARTITION BY ", StringComparison.Ordinal);

    /// <summary>Whether a view, a TTL or a constraint looks at the values of a row that marks a deletion.</summary>
    public bool ReadsDeletedRows => Entry.Views.Length > 0 || Rules().IsMatch(Entry.Creation);

    /// <summary>Whether a user has given it columns, indexes or rules.</summary>
    public bool HasOwnParts =>
        OwnParts().IsMatch(Entry.Creation) || All.Exists(column => column.Source is null && !IsOfEngine(column.Name));

    public bool IgnoresTokens => !Deduplication().IsMatch(Entry.Engine);

    /// <summary>Splits what follows a table's columns around the clause that begins with a keyword.</summary>
    public static (string Before, string Clause, string After) SplitAt(string storage, string keyword)
    {
        var starts = OuterTokens(storage).Where(token => Clauses.Contains(token.Value))
            .SkipWhile(token => token.Value != keyword).Select(token => token.Index)
            .Concat([storage.Length, storage.Length]).ToList();
        return (storage[..starts[0]], storage[starts[0]..starts[1]], storage[starts[1]..]);
    }

    /// <summary>Whether its definition names a column anywhere but in that column's own declaration.</summary>
    public bool RefersTo(string column) => Tokens(string.Join(' ', Parts.Items) + Parts.Storage)
        .Count(token => IsNameOf(token, column)) > 1;

    public bool ExpiresBy(string column) =>
        Tokens(SplitAt(Entry.Engine, "TTL").Clause).Exists(token => IsNameOf(token, column));

    public int IndexOf(string column) => _indexes.GetValueOrDefault(column, -1);

    public ColumnEntry? Find(string column) => All.Find(it => it.Name == column);

    /// <summary>Whether a user's Nested column of this name is stored as an array for each member.</summary>
    public bool HasFlattened(string column) => IndexOf(column) < 0 && Columns.Zip(Types).Any(it =>
        it is ({ Source: null } member, { Form: Form.Array })
        && member.Name.StartsWith($"{column}.", StringComparison.Ordinal));

    public bool IsOfEngine(string column) =>
        IndexOf(column) is var index and >= 0 && (index == Version || index == Deleted);

    /// <exception cref="ConnectorException">The table cannot keep exactly one row for each key.</exception>
    public void RequireKey(IReadOnlyList<string> key)
    {
        if (ProblemWith(key) is { } problem)
            throw new ConnectorException($"table {Name} in ClickHouse {problem}",
                "drop it, or create it with the columns _version UInt64 and _is_deleted UInt8, ENGINE = "
                + "ReplacingMergeTree(_version, _is_deleted), and the source's key in its ORDER BY");
        if (All.Find(it => it.Places && (it.IsComputed || IsOfEngine(it.Name))) is { } computed)
            throw new ConnectorException($"table {Name} in ClickHouse is ordered or partitioned by column "
                + $"{computed.Name}, whose value a later change cannot repeat",
                "create it with an expression over the source's columns in that place, such as lower(email)");
    }

    private static bool IsNameOf(string token, string column) => token is not ['\'', ..] && Unquoted(token) == column;

    private string? ProblemWith(IReadOnlyList<string> key)
    {
        if (Version < 0 || Deleted < 0 || Types[Version] is not { Form: Form.Number, Width: >= sizeof(long) })
            return "is no ReplacingMergeTree with a version of 64 bits and a delete flag";
        if (key.FirstOrDefault(column => !Order.Contains(column) || IndexOf(column) < 0) is { } missing)
            return $"lacks the key's column {missing} in its ORDER BY, so different rows would replace each other";
        return null;
    }

    [GeneratedRegex(@" (TTL|CONSTRAINT|PROJECTION|PARTITION BY|DEFAULT|CODEC|INDEX(?! millrace_))\b")]
    private static partial Regex OwnParts();

    [GeneratedRegex(" (TTL|CONSTRAINT) ")]
    private static partial Regex Rules();

    [GeneratedRegex(@"\A(Replicated|Shared)|non_replicated_deduplication_window = [1-9]")]
    private static partial Regex Deduplication();
}
