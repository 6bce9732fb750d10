using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>A column of a target table, as the database's catalog describes it.</summary>
/// <param name="Type">The type's name without length, precision or domain.</param>
/// <param name="Logical">The values that the column holds.</param>
internal sealed record Column(string Name, string Type, DataType Logical)
{
    public LogicalKind Kind => Logical.Kind;

    /// <summary>The type as it is declared.</summary>
    public string Declared { get; init; } = Logical.Label ?? Type;

    /// <summary>The database computes the column, so a record's field is not written to it.</summary>
    public bool IsComputed { get; init; }

    /// <summary>An identity column that an UPDATE cannot set.</summary>
    public bool IsIdentity { get; init; }

    /// <summary>The type means more than its limits, as a domain does, so a wider one must not replace it.</summary>
    public bool KeepsType { get; init; }

    /// <summary>Texts that differ, as in case or in trailing spaces, can be equal in this column.</summary>
    public bool ComparesLoosely { get; init; }

    public string? Collation { get; init; }

    /// <summary>Set for a writer in a pipeline between two products.</summary>
    public ColumnOrigin? Origin { get; init; }

    /// <summary>What a comparison reads in the place of the column; null for the column itself.</summary>
    public string? Expression { get; init; }

    /// <summary>Whether a comparison needs no digest of its values.</summary>
    public bool IsShort { get; init; }
}
