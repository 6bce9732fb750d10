namespace Millrace.Schemas.Tables;

/// <summary>What PostgreSQL's catalog says about a column, and has no meaning in another database. Immutable.</summary>
internal sealed record CatalogRow(uint TypeOid, int TypMod)
{
    public static CatalogRow None { get; } = new(0, 0);

    public int Dimensions { get; init; }

    /// <summary>Whether a parent of its table has the column too.</summary>
    public bool IsInParent { get; init; }

    /// <summary>Whether the stream lacks it: it is virtual, or generated in a server before version 18.</summary>
    public bool IsUnsent { get; init; }

    /// <summary>The transaction that last changed the row.</summary>
    public uint Stamp { get; init; }

    /// <summary>The numbers and types of a composite type's attributes, which decide the text of its values.</summary>
    public string? Attributes { get; init; }
}
