using System.Text.Json.Serialization;

namespace Millrace.Schemas.Tables;

/// <summary>A table of a source or a target at one moment. SQL is in that database's dialect. Immutable.</summary>
/// <param name="Schema">Its schema, or its database in MySQL.</param>
/// <param name="Key">The names of the record key's columns.</param>
internal sealed record TableDefinition(
    string Schema, string Name, IReadOnlyList<ColumnDefinition> Columns, IReadOnlyList<string> Key)
{
    [JsonIgnore]
    public string FullName => $"{Schema}.{Name}";

    /// <summary>SQL Server: the database, with which <see cref="Schema"/> begins. No migration carries it.</summary>
    [JsonIgnore]
    public string? Database { get; init; }

    /// <summary>The name that options match, which lacks the <see cref="Database"/>.</summary>
    [JsonIgnore]
    public string ListedName => Database is null ? FullName : FullName[(Database.Length + 1)..];

    /// <summary>The key's columns by their ids, which a rename keeps.</summary>
    [JsonIgnore]
    public IEnumerable<int> KeyIds => Key.Select(name => Find(name)?.Id ?? 0);

    /// <summary>Its OID or object ID. Definitions with the same id have the same ids for their columns.</summary>
    public string? Id { get; init; }

    /// <summary>PostgreSQL: null unless the capture has made up its name, in the middle of a swap of names.</summary>
    public PendingRename? Parked { get; init; }

    /// <summary>PostgreSQL: the extension that creates the table; null for a user's table.</summary>
    public string? Extension { get; init; }

    /// <summary>PostgreSQL: the quoted name of the primary key, if that is not among the parts.</summary>
    public string? KeyName { get; init; }

    /// <summary>PostgreSQL, in a journal's migrations: the id of the key's part, or empty without one.</summary>
    public string? KeyId { get; init; }

    /// <summary>PostgreSQL: the full names of the tables that it inherits from, at all levels; null for none.</summary>
    public IReadOnlyList<string>? Ancestors { get; init; }

    /// <summary>PostgreSQL: whether tables inherit from it, so that only ONLY names its own rows.</summary>
    public bool HasChildren { get; init; }

    [JsonIgnore]
    public bool IsUnlogged => AllParts.Any(part => part.Kind == PartDefinition.Unlogged);

    /// <summary>MySQL: the source's engine, if the rest of the definition has InnoDB in its place.</summary>
    public string? Engine { get; init; }

    /// <summary>MySQL: what follows the columns in CREATE TABLE, without the partitions.</summary>
    public string? Options { get; init; }

    /// <summary>PostgreSQL: what follows PARTITION BY. MySQL: that whole clause, with the partitions.</summary>
    public string? PartitionKey { get; init; }

    /// <summary>PostgreSQL: its partitions, each before its own.</summary>
    public IReadOnlyList<PartDefinition>? Partitions { get; init; }

    /// <summary>
    /// Its indexes, constraints and identities. A streamed migration of PostgreSQL lacks the primary key and the parts
    /// of single partitions, and one of MySQL has none.
    /// </summary>
    public IReadOnlyList<PartDefinition>? Parts { get; init; }

    /// <summary>The parts that it lacks because they use a masked or excluded column.</summary>
    [JsonIgnore]
    public IReadOnlyList<PartDefinition>? LeftOut { get; init; }

    [JsonIgnore]
    public IReadOnlyList<PartDefinition> AllParts => Parts ?? [];

    /// <summary>The part that makes the key unique; null if it is not among the parts.</summary>
    [JsonIgnore]
    public PartDefinition? KeyPart => AllParts.Where(part => part is { IsUnique: true, Partition: null }
            && (part.IsPlain || part.Role == PartRole.PrimaryKey) && KeyIds.ToHashSet().SetEquals(part.Columns ?? []))
        .OrderBy(part => part.Role != PartRole.PrimaryKey).FirstOrDefault();

    /// <summary>PostgreSQL: the labels of its columns' enums, in their order.</summary>
    public IReadOnlyList<EnumLabel>? Labels { get; init; }

    /// <summary>PostgreSQL: its types and sequences; null in a definition that an earlier release has stored.</summary>
    public IReadOnlyList<UsedObject>? Uses { get; init; }

    public IReadOnlyList<DomainRule>? DomainRules { get; init; }

    public bool HasRowSecurity { get; init; }

    /// <summary>Gives its columns' types the names that they have in a later table, as a rename is no new type.
    /// </summary>
    public TableDefinition WithTypeNamesOf(TableDefinition later)
    {
        var names = (Uses ?? []).Join(later.Uses ?? [], it => it.Id, it => it.Id, (old, now) => (old, now))
            .ToLookup(it => it.old.Name, it => it.now.Name);
        return this with { Columns = [.. Columns.Select(column => column with { Type = Renamed(column.Type) })] };

        string Renamed(string type) =>
            type is [.. var element, '[', ']'] ? $"{Renamed(element)}[]" : names[type].FirstOrDefault(type);
    }

    public ColumnDefinition? Find(int id) => Columns.FirstOrDefault(column => column.Id == id);

    public ColumnDefinition? Find(string name) => Columns.FirstOrDefault(column => column.Name == name);

    public List<string> NamesOf(IEnumerable<int>? ids) => [.. (ids ?? []).Select(id => Find(id)?.Name ?? "")];

    /// <summary>Without what only one migration or a creation needs. Its columns and parts compare by value.</summary>
    public TableDefinition Remembered() => this with
    {
        Columns = [.. Columns.Select(column => column.Remembered())],
        Parts = [.. AllParts.Select(part => part.Remembered())],
        Partitions = [.. (Partitions ?? []).Select(part => part.Remembered())],
        LeftOut = null,
    };

    /// <summary>Whether a row's key is the same text in the records of a later table.</summary>
    public bool HasKeysOf(TableDefinition later) => Key.SequenceEqual(later.Key)
        && Key.All(name => ColumnTypes.KeepsValues(TypeOf(name), later.TypeOf(name)));

    private string TypeOf(string column) => Find(column)?.Type ?? "";
}

/// <param name="Id">Equal before and after a migration for the same column, whatever its name; 0 if unknown.</param>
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

    /// <summary>For an added column, the text of the value that old rows have, if the source knows it.</summary>
    public string? Fill { get; init; }

    /// <summary>The same value as the JSON of an event's field; null unless an event holds it exactly.</summary>
    public string? FillJson { get; init; }

    /// <summary>MySQL: in place of <see cref="Fill"/>, if the value is not the column's literal default.</summary>
    public string? OtherFill { get; init; }

    /// <summary>Whether the migration gives old rows another value than NULL in this added column.</summary>
    public bool IsFilled { get; init; }

    /// <summary>Whether the migration gives old rows values that only reading them can show.</summary>
    public bool IsRewritten { get; init; }

    /// <summary>Whether the source's statement has shown that each old value is equal in the new type.</summary>
    public bool HoldsOldValues { get; init; }

    /// <summary>Whether an identity, a sequence or AUTO_INCREMENT fills it.</summary>
    public bool IsCounted { get; init; }

    /// <summary>PostgreSQL: whether only a parent of its table declares it.</summary>
    public bool IsInherited { get; init; }

    /// <summary>Whether a target has other values, because it is masked or computed from a masked column.</summary>
    public bool IsMasked { get; init; }

    /// <summary>The ids of the columns that it is computed from; null if it is not computed.</summary>
    public IReadOnlyList<int>? Uses { get; init; }

    /// <summary>MySQL: all that follows its name in CREATE TABLE. A streamed migration does not have it.</summary>
    public string? Clause { get; init; }

    /// <summary>What a pipeline's rules do to it in the target. A source does not set it.</summary>
    public ColumnCast? Cast { get; init; }

    /// <summary>PostgreSQL: what only its own capture needs. No migration carries it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
    public CatalogRow Catalog { get; init => field = value ?? CatalogRow.None; } = CatalogRow.None;

    /// <summary>Whether it is generated on read, so that the log cannot have a whole old row.</summary>
    [JsonIgnore]
    public bool IsVirtual => Generated?.EndsWith(" VIRTUAL", StringComparison.Ordinal) == true;

    public bool IsDeclaredLike(ColumnDefinition other) =>
        (Type, NotNull, Default) == (other.Type, other.NotNull, other.Default);

    public ColumnDefinition Remembered() => new(Id, Name, Type)
    {
        BaseType = BaseType,
        NotNull = NotNull,
        Collation = Collation,
        Default = Default,
        Generated = Generated,
        Cast = Cast,
        Catalog = Catalog,
    };
}

/// <summary>The full names that a table has in the source before and after a rename.</summary>
internal sealed record PendingRename(string From, string To);

/// <param name="Id">Stays the same when the label is renamed.</param>
/// <param name="Type">The enum's quoted name.</param>
internal sealed record EnumLabel(string Id, string Type, string Text);
