using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>The input forms of PostgreSQL's bit strings, maps and sparse vectors.</summary>
internal static class Literals
{
    /// <summary>PostgreSQL's limit. Debezium gives a larger length for no limit.</summary>
    private const int MaxBits = 83_886_080;

    public static string Bits(Value value, int? length) =>
        string.Concat(value.AsBytes.ToArray().Reverse().Select(b => $"{b:B8}")).TrimStart('0')
            .PadLeft(length is > 0 and <= MaxBits ? length.Value : 1, '0');

    /// <summary>An element of an array, a composite or a map.</summary>
    public static string Quoted(string text) =>
        $"\"{text.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    public static string Hstore(Value map) => string.Join(',', map.Entries.Select(
        entry => $"{Quoted(entry.Key.Text!)}=>{(entry.Value.Text is { } text ? Quoted(text) : "NULL")}"));

    public static string SparseVector(Struct sparse) =>
        "{" + string.Join(',', sparse["vector"].Entries.Select(entry => $"{entry.Key}:{entry.Value}"))
        + $"}}/{sparse["dimensions"]}";
}
