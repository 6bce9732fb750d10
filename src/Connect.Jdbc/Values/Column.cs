using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>How the values of a target's column are written and compared.</summary>
/// <param name="Definition">Its name, collation and type, which for a domain is the base type.</param>
/// <param name="Type">The type's name without length, precision or domain.</param>
/// <param name="Logical">The values that the column holds.</param>
internal sealed record Column(ColumnDefinition Definition, string Type, DataType Logical)
{
    /// <summary>The <see cref="Type"/> of PostgreSQL's money, which is written as a number.</summary>
    public const string Money = "numeric::money";

    public Column(string name, string type, DataType logical, string? collation = null)
        : this(new ColumnDefinition(0, name, logical.Label ?? type) { Collation = collation }, type, logical)
    {
    }

    public string Name => Definition.Name;

    public LogicalKind Kind => Logical.Kind;

    /// <summary>The type with its sizes, as a cast names it.</summary>
    public string Declared => Type == Money ? Money : Definition.Type;

    /// <summary>The database computes the column, so a record's field is not written to it.</summary>
    public bool IsComputed { get; init; }

    /// <summary>An identity column that an UPDATE cannot set.</summary>
    public bool IsIdentity { get; init; }

    /// <summary>Redshift: a sort or distribution key, which cannot be dropped.</summary>
    public bool PlacesRows { get; init; }

    /// <summary>The type means more than its limits, as a domain does, so a wider one must not replace it.</summary>
    public bool KeepsType { get; init; }

    /// <summary>In a collection's table: whether the column was there before the pipeline.</summary>
    public bool IsUsers { get; init; }

    /// <summary>Texts that differ, as in case or in trailing spaces, can be equal in this column.</summary>
    public bool ComparesLoosely { get; init; }

    /// <summary>PostgreSQL: the base type with its modifier, as a journal names the type of a source's text.</summary>
    public string? OwnType { get; init; }

    public string? Collation => Definition.Collation;

    /// <summary>Set for a writer in a pipeline between two products.</summary>
    public ColumnOrigin? Origin { get; init; }

    /// <summary>Whether an update leaves an equal value as it is, since its source has 1.5 for 1.50.</summary>
    public bool KeepsEqualValue { get; init; }

    /// <summary>What a comparison reads in the place of the column; null for the column itself.</summary>
    public string? Expression { get; init; }

    /// <summary>The column of text whose bytes a comparison reads; null if it reads the column's own kind.</summary>
    public Column? Encoded { get; init; }

    /// <summary>Whether a comparison needs no digest of its values.</summary>
    public bool IsShort { get; init; }
}
