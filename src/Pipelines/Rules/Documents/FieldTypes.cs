namespace Millrace.Pipelines.Rules.Documents;

/// <summary>
/// The types of columns that hold some values of a field exactly. Further values can only remove types, and the lowest
/// that remains is the column's. Checkpoints store the numbers.
/// </summary>
[Flags]
internal enum FieldTypes
{
    None = 0,
    Boolean = 1 << 0,
    Integer = 1 << 1,
    Double = 1 << 2,

    /// <summary>38 digits, of which 9 follow the point.</summary>
    Decimal = 1 << 3,

    /// <summary>38 digits, of which 18 follow the point.</summary>
    FineDecimal = 1 << 4,
    Timestamp = 1 << 5,
    Bytes = 1 << 6,
    Json = 1 << 7,

    /// <summary>It holds every value.</summary>
    Text = 1 << 8,
    All = (1 << 9) - 1,
}
