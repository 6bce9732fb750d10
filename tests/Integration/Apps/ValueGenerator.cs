using Millrace.Integration.Apps.Databases;

namespace Millrace.Integration.Apps;

/// <summary>Draws values, as text, that a column is likely to accept.</summary>
internal sealed class ValueGenerator(Random random)
{
    /// <summary>How each drawn UUID begins, unlike those that a database draws.</summary>
    public const string UuidPrefix = "00000000";

    private static readonly string[] Endings = ["", "", "", "@example.com", " Zoë", "'s \"x\"", "\\n\tz", "日本"];

    private static readonly string[] Shapes = ["POINT(1 2)", "LINESTRING(0 0,1 1)", "POLYGON((0 0,1 0,1 1,0 0))"];

    public T Pick<T>(IReadOnlyList<T> items) => items[random.Next(items.Count)];

    public bool OneIn(int count) => random.Next(count) == 0;

    /// <summary>Returns null for a type that is not known here.</summary>
    public string? Draw(AppColumn column)
    {
        var needsConstant = column.Type is "enum" or "set";
        var value = column.Constants.Count > 0 && (needsConstant || OneIn(2)) ? Pick(column.Constants) : Scalar(column);
        if (!column.IsArray)
            return value;
        return value is null || value.AsSpan().ContainsAny('"', '\\') ? "{}" : $"{{\"{value}\"}}";
    }

    private string? Scalar(AppColumn column) => column.Kind switch
    {
        ValueKind.Text => Text(column),
        ValueKind.Whole => $"{random.Next(1, column.Type == "tinyint" || OneIn(3) ? 100 : 30_000)}",
        ValueKind.Fraction => $"{random.Next(column.Length < 2 ? 1 : 90)}.5",
        ValueKind.Flag => $"{random.Next(2)}",
        ValueKind.Bits => $"{random.Next(2)}".PadLeft((int)(column.Length ?? 1), '0'),
        ValueKind.Date => Date(),
        ValueKind.Timestamp => $"{Date()} {Time()}",
        ValueKind.Time => Time(),
        ValueKind.Uuid => Uuid(),
        ValueKind.Json => $$"""{"a": {{random.Next(100)}}, "b": ["é", null]}""",
        ValueKind.Binary => $@"\x{Hex(2 * (int)Math.Min(column.Length ?? 16, 16))}",
        ValueKind.Shape => Pick(Shapes),
        _ => column.Type switch
        {
            "inet" or "cidr" or "inet4" => $"192.0.2.{random.Next(256)}",
            "tsvector" or "ltree" or "xml" => $"w{Hex(6)}",
            "hstore" => $"a=>{Hex(6)}",
            "year" => $"{random.Next(2001, 2020)}",
            "money" => $"{random.Next(100)}",
            "int4range" or "int8range" or "numrange" => $"[{random.Next(100)},100)",
            "daterange" or "tsrange" or "tstzrange" => $"[{Date()},)",
            _ => null,
        },
    };

    /// <summary>Applications keep UUIDs and digests in columns of just their length.</summary>
    private string Text(AppColumn column)
    {
        if (column.Length is 32 or 36)
            return column.Length == 36 ? Uuid() : UuidPrefix + Hex(24);
        var text = random.GetString("abcdefghijklmnopqrstuvwxyz", 7) + Pick(Endings);
        return text[..(int)Math.Min(column.Length ?? text.Length, text.Length)].TrimEnd();
    }

    private string Hex(int digits) => random.GetHexString(digits, lowercase: true);

    private string Uuid() => $"{UuidPrefix}-{Hex(4)}-4{Hex(3)}-8{Hex(3)}-{Hex(12)}";

    private string Date() => $"{random.Next(2001, 2020)}-{random.Next(1, 13):00}-{random.Next(1, 29):00}";

    private string Time() => $"{random.Next(24):00}:{random.Next(60):00}:{random.Next(60):00}";
}
