using System.Text.Json.Serialization;

namespace Millrace.Schemas.Tables;

/// <summary>A source table at one position of its database's log. SQL is in that database's dialect. Immutable.
/// </summary>
/// <param name="Schema">Its schema, or its database in MySQL.</param>
/// <param name="Key">The names of the record key's columns.</param>
internal sealed record TableDefinition(
    string Schema, string Name, IReadOnlyList<ColumnDefinition> Columns, IReadOnlyList<string> Key)
{
    [JsonIgnore]
    public string FullName => $"{Schema}.{Name}";

    /// <summary>The key's columns by their ids, which a rename keeps.</summary>
    [JsonIgnore]
    public IEnumerable<int> KeyIds => Key.Select(name => Columns.FirstOrDefault(it => it.Name == name)?.Id ?? 0);

    /// <summary>PostgreSQL: what follows PARTITION BY.</summary>
    public string? PartitionKey { get; init; }

    /// <summary>PostgreSQL: its partitions, each before its own.</summary>
    public IReadOnlyList<PartDefinition>? Partitions { get; init; }

    /// <summary>PostgreSQL: its indexes, constraints and identities, apart from the key.</summary>
    public IReadOnlyList<PartDefinition>? Parts { get; init; }

    /// <summary>PostgreSQL: the labels of its columns' enums, in their order.</summary>
    public IReadOnlyList<EnumLabel>? Labels { get; init; }

    public ColumnDefinition? Find(int id) => Columns.FirstOrDefault(column => column.Id == id);

    /// <summary>Whether a row's key is the same text in the records of a later table.</summary>
    public bool HasKeysOf(TableDefinition later) => Key.SequenceEqual(later.Key)
        && Key.All(name => ColumnTypes.KeepsValues(TypeOf(name), later.TypeOf(name)));

    private string TypeOf(string column) => Columns.FirstOrDefault(it => it.Name == column)?.Type ?? "";
}

/// <param name="Id">Equal before and after a migration for the same column, whatever its name. Never 0.</param>
/// <param name="Type">As the source's catalog prints it.</param>
internal sealed record ColumnDefinition(int Id, string Name, string Type)
{
    /// <summary>The type for another product, if it differs: a domain's base type, or "enum".</summary>
    public string? BaseType { get; init; }

    public bool NotNull { get; init; }

    public string? Collation { get; init; }

    public string? Default { get; init; }

    /// <summary>The clause of a column that the source computes and does not put into its events.</summary>
    public string? Generated { get; init; }

    /// <summary>For an added column, the text of the value that old rows have, if the catalog says it.</summary>
    public string? Fill { get; init; }

    /// <summary>Whether the migration gives old rows another value than NULL in this added column.</summary>
    public bool IsFilled { get; init; }

    /// <summary>Whether the migration gives old rows values that only reading them can show.</summary>
    public bool IsRewritten { get; init; }
}

/// <summary>An index, a constraint or a partition.</summary>
/// <param name="Id">Stays the same until it is dropped.</param>
/// <param name="Kind">INDEX, CONSTRAINT, TABLE, IDENTITY or SEQUENCE.</param>
/// <param name="Name">Quoted, and with its schema if it has one. An identity has its column's.</param>
/// <param name="Sql">The statement that adds it.</param>
internal sealed record PartDefinition(string Id, string Kind, string Name, string Sql)
{
    /// <summary>Whether rows would be lost if a target continued without it.</summary>
    public bool IsRequired { get; init; }

    /// <summary>A partition's relfilenode.</summary>
    public string? File { get; init; }
}

/// <param name="Id">Stays the same when the label is renamed.</param>
/// <param name="Type">The enum's quoted name.</param>
internal sealed record EnumLabel(string Id, string Type, string Text);
