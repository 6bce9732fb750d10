using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Control;

/// <summary>A table or collection of a pipeline's source.</summary>
/// <param name="FullName">As SCHEMA.TABLE, with the database for a product without schemas.</param>
/// <param name="EstimatedRows">The database's estimate.</param>
/// <param name="HasKey">Whether its records have a key.</param>
public sealed record SurveyedTable(string FullName, long EstimatedRows, bool HasKey)
{
    /// <summary>The name in the source's statements.</summary>
    public string Quoted { get; init; } = FullName;

    /// <summary>Why the table cannot be copied; null if it can.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Empty for a collection, and for a table that is not selected.</summary>
    public IReadOnlyList<SurveyedColumn> Columns { get; init; } = [];

    internal string Schema => FullName.Split('.', 2)[0];

    internal string Name => FullName.Split('.', 2)[^1];
}

public sealed record SurveyedColumn(string Name, DataType Type)
{
    public bool IsKey { get; init; }

    public bool IsComputed { get; init; }

    /// <summary>Whether the type allows fewer values than its limits say, as a domain can.</summary>
    public bool IsRestricted { get; init; }
}
