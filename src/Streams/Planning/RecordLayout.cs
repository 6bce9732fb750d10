using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>The form of a key or a value in ksqlDB's records.</summary>
public enum PartFormat
{
    /// <summary>The relation's <see cref="Encoding"/>; for a key JSON, in which one column is bare.</summary>
    Encoded,

    /// <summary>One column, as Kafka's serializers write it.</summary>
    Kafka,
    Delimited,
}

/// <summary>
/// How ksqlDB lays a row out in a record: each column is in the key or in the value, never in both. Columns are given
/// by their indexes.
/// </summary>
public sealed record RecordLayout(IReadOnlyList<int> Keys, IReadOnlyList<int> Values)
{
    /// <summary>The columns that are in neither. The first is the record's time, and the others end its key.</summary>
    public const string RowTime = "rowtime", WindowStart = "windowstart", WindowEnd = "windowend";

    public PartFormat KeyFormat { get; init; }

    public PartFormat ValueFormat { get; init; }

    public char KeyDelimiter { get; init; }

    public char ValueDelimiter { get; init; }

    /// <summary>The column that is stored as the record's timestamp.</summary>
    public int? Time { get; init; }

    /// <summary>Whether the key is that of the input's record, so that columns which are all NULL mean no key.
    /// </summary>
    public bool PassesKeyOn { get; init; }

    public KeyWindow? Window { get; init; }

    /// <summary>The columns whose lower-case names were quoted, and so stay as they are in records.</summary>
    public IReadOnlyList<string> QuotedNames { get; init; } = [];

    /// <summary>ksqlDB turns a name without quotes into upper case, where this engine has lower case.</summary>
    public string FieldOf(string name) =>
        name.Any(char.IsUpper) || QuotedNames.Contains(name) ? name : name.ToUpperInvariant();

    /// <summary>Whether records have the same keys and formats. Null is the layout of other relations.</summary>
    public static bool AreAlike(RecordLayout? left, RecordLayout? right) => left is null || right is null
        ? left == right
        : left.Keys.SequenceEqual(right.Keys)
            && left with { Keys = right.Keys, Values = right.Values, QuotedNames = right.QuotedNames } == right;

    /// <summary>Whether a type has ksqlDB's dates and times, which its formats store as numbers.</summary>
    public static bool HasTime(SqlType type) => type.Kind is TypeKind.Date or TypeKind.Time || type.IsTimestamp
        || (type.Element is { } element && HasTime(element)) || type.Fields.Any(field => HasTime(field.Type));
}

/// <summary>The columns with a window's bounds.</summary>
/// <param name="Size">In microseconds; null for a session, whose key has both bounds.</param>
public sealed record KeyWindow(int Start, int End, long? Size);
