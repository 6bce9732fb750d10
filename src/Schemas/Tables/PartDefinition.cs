using System.Text.Json.Serialization;

namespace Millrace.Schemas.Tables;

/// <summary>An index, a constraint or a partition.</summary>
/// <param name="Id">Stays the same until it is dropped.</param>
/// <param name="Kind">Its keyword in statements: INDEX, CONSTRAINT, TABLE, IDENTITY or SEQUENCE.</param>
/// <param name="Name">Quoted, and with its schema if it has one. An identity has its column's.</param>
/// <param name="Sql">The statement that adds it. In MySQL it is the clause that follows ADD.</param>
internal sealed record PartDefinition(string Id, string Kind, string Name, string Sql)
{
    /// <summary>The kinds that are a trait of a PostgreSQL table, and no object of their own.</summary>
    public const string Inherit = "INHERIT", ReplicaIdentity = "REPLICA IDENTITY", Unlogged = "UNLOGGED";

    /// <summary>Whether a target must not continue without it.</summary>
    public bool IsRequired { get; init; }

    /// <summary>A partition's relfilenode.</summary>
    public string? File { get; init; }

    /// <summary>What can be altered while its id stays, such as DEFERRABLE; null if that is not known.</summary>
    public string? Mode { get; init; }

    public PartRole Role { get; init; }

    /// <summary>The ids of the columns of an index's or a foreign key's key, in their order.</summary>
    public IReadOnlyList<int>? Columns { get; init; }

    /// <summary>The ids of all columns that it names, also in expressions and conditions.</summary>
    public IReadOnlyList<int>? Uses { get; init; }

    /// <summary>Whether its role, columns and parent say all about it, so that another product can have it.</summary>
    public bool IsPlain { get; init; }

    public ReferencedKey? Parent { get; init; }

    /// <summary>The quoted name of the one partition that has it; null if it belongs to the whole table.</summary>
    public string? Partition { get; init; }

    /// <summary>Its name without schema and quotation marks.</summary>
    [JsonIgnore]
    public string BareName => SqlNames.Split(Name).LastOrDefault("");

    [JsonIgnore]
    public bool IsUnique => Role is PartRole.PrimaryKey or PartRole.Unique;

    [JsonIgnore]
    public bool RefusesRows => IsUnique || Role is PartRole.Check or PartRole.Exclusion or PartRole.ForeignKey;

    [JsonIgnore]
    public bool IsTrait => Kind is Inherit or ReplicaIdentity or Unlogged;

    /// <summary>Whether at most its name differs. A part whose mode has changed is dropped and added again.</summary>
    public bool IsSame(PartDefinition other) => Id == other.Id && (Mode ?? other.Mode) == (other.Mode ?? Mode);

    public bool UsesAny(IReadOnlySet<int> columns) => columns.Overlaps(Uses ?? []);

    /// <summary>Only what is needed to drop or rename it.</summary>
    public PartDefinition Remembered() => new(Id, Kind, Name, "") { File = File, Partition = Partition, Mode = Mode };
}

[JsonConverter(typeof(JsonStringEnumConverter<PartRole>))]
internal enum PartRole
{
    /// <summary>A partition, a remembered part, or a clause that only its own product understands.</summary>
    Other,
    Index,
    Unique,
    PrimaryKey,
    Check,
    Exclusion,
    ForeignKey,
    Identity,

    /// <summary>A column owns a sequence.</summary>
    Sequence,

    /// <summary>A link to a parent table, or a replica identity. It may need the table's other parts.</summary>
    Setting,
}

/// <summary>What a foreign key refers to. A partition counts as its root.</summary>
/// <param name="Actions">ON DELETE and ON UPDATE with their actions, unless those are NO ACTION.</param>
internal sealed record ReferencedKey(string Schema, string Name, IReadOnlyList<string> Columns, string Actions)
{
    [JsonIgnore]
    public string FullName => $"{Schema}.{Name}";
}
