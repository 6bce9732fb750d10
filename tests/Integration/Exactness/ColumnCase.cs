namespace Millrace.Integration.Exactness;

/// <summary>What makes two forms of a value equal.</summary>
internal enum Family
{
    Text,

    /// <summary>Text whose trailing spaces do not count.</summary>
    Padded,
    Boolean,
    Integer,
    Decimal,
    Single,
    Double,
    Bytes,
    Bits,
    Time,
    Interval,
    Json,

    /// <summary>A nested document. The lake's readers print each of its numbers as text.</summary>
    Document,

    /// <summary>A geometric value or a vector: its numbers in their order.</summary>
    Numbers,

    /// <summary>A composite value or an hstore, which the source's driver reads as a JSON object.</summary>
    Members,
}

/// <summary>A column type with its extreme values, as SQL expressions. It gets a table (id, n, v) of its own.</summary>
internal sealed record ColumnCase(string Type, Family Family, params string[] Values)
{
    /// <summary>A value that PostgreSQL stores out of line, so that updates of other columns omit it.</summary>
    public string? Large { get; init; }

    /// <summary>The column's type in streaming SQL, where the records' schema does not give it.</summary>
    public string? SqlType { get; init; }

    /// <summary>Whether a target may lack a type for it, and so refuse each of its values.</summary>
    public bool MayHaveNoType { get; init; }

    public bool IsArray => Type.EndsWith("[]", StringComparison.Ordinal);

    public string Table => "t_" + string.Concat(Type.Replace("[]", "s", StringComparison.Ordinal)
        .Select(c => char.IsAsciiLetterOrDigit(c) ? char.ToLowerInvariant(c) : '_'));

    /// <summary>The values of the rows, from the id 0 on.</summary>
    public IEnumerable<string> Rows => ["NULL", .. Values, .. Large is null ? [] : (string[])[Large]];
}
