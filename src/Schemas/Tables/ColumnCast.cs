using System.Text.Json.Serialization;

namespace Millrace.Schemas.Tables;

/// <summary>What a cast rule does to a column in a database of another product. A target stores it.</summary>
internal sealed record ColumnCast
{
    /// <summary>pgloader's names for conversions that follow from the two types, and so need no function.</summary>
    public static readonly IReadOnlyList<string> ImpliedFunctions =
    [
        "bits-to-boolean", "byte-vector-to-bytea", "varbinary-to-string", "set-to-enum-array", "convert-mysql-point",
        "convert-mysql-linestring",
    ];

    /// <summary>The type in the target, as the user wrote it; null for the usual one.</summary>
    public string? Type { get; init; }

    public CastFunction Function { get; init; }

    public bool DropsDefault { get; init; }

    public bool DropsNotNull { get; init; }

    /// <summary>Whether the rule names the column, so that it also alters a table that the user has made.</summary>
    public bool IsOfColumn { get; init; }
}

/// <summary>A change of values. A rule names it in lower case with hyphens, as pgloader does.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<CastFunction>))]
internal enum CastFunction
{
    None,

    /// <summary>Also for the other dates that no calendar has, and for the year 0.</summary>
    ZeroDatesToNull,

    /// <summary>Each number but 0 is true.</summary>
    TinyintToBoolean,

    RemoveNullCharacters,
    EmptyStringToNull,
    RightTrim,

    /// <summary>For infinite dates and numbers, and NaN.</summary>
    InfinityToNull,
}
