using Millrace.Streams.Values;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

/// <summary>The functions of text and bytes.</summary>
internal static class TextTerms
{
    public static string? Of(FlinkCall call) => call.Args.Length == 0 ? null : call.TypeOf(0).Kind switch
    {
        TypeKind.Bytea => Bytes(call),
        _ when call.Name == "chr" => $"CASE WHEN {call[0]} BETWEEN 1 AND 255 THEN CHR({call[0]}) "
            + $"ELSE {Failure("chr() takes only codes up to 255 on Flink", call[0].Text, "STRING")} END",
        TypeKind.Text => Plain(call) ?? Parts(call) ?? PatternTerms.Of(call),
        _ => null,
    };

    private static string? Bytes(FlinkCall call) => call.Name switch
    {
        "octet_length" => $"CHAR_LENGTH(DECODE({call[0]}, 'ISO-8859-1'))",
        "convert_from" when call.Text(1)?.ToUpperInvariant() is "UTF8" or "UTF-8" => $"DECODE({call[0]}, 'UTF-8')",
        "encode" when call.Text(1) == "base64" => $"TO_BASE64({call[0]})",
        _ => null,
    };

    private static string? Plain(FlinkCall call) => call.Name switch
    {
        "||" => $"({call[0]} || {call[1]})",
        "lower" or "upper" or "reverse" or "concat_ws" or "btrim" or "ltrim" or "rtrim" =>
            $"{call.Name.ToUpperInvariant()}({List(call.Args)})",
        "length" => $"CHAR_LENGTH({call[0]})",
        "octet_length" => $"CHAR_LENGTH(DECODE(CAST({call[0]} AS BYTES), 'ISO-8859-1'))",
        "strpos" => $"POSITION({call[1]} IN {call[0]})",
        "starts_with" => $"STARTSWITH({call[0]}, {call[1]})",
        "repeat" => $"REPEAT({call[0]}, GREATEST({call[1]}, 0))",
        "replace" when call.Text(1) is { Length: > 0 } => $"REPLACE({List(call.Args)})",
        "replace" => $"CASE WHEN {call[1]} = '' AND {call[2]} IS NOT NULL THEN {call[0]} "
            + $"ELSE REPLACE({List(call.Args)}) END",
        "ascii" => $"CASE WHEN ASCII({call[0]}) BETWEEN 0 AND 127 THEN ASCII({call[0]}) "
            + $"ELSE {Failure("ascii() takes only ASCII on Flink", call[0].Text, "INT")} END",
        _ => null,
    };

    /// <summary>Flink counts a position below 1 from the end, and pads by UTF-16 units.</summary>
    private static string? Parts(FlinkCall call)
    {
        var text = call[0].Text;
        var n = call.Args.ElementAtOrDefault(1).Text;
        var length = $"CHAR_LENGTH({text})";
        var hasDelimiter = call.Args.Length > 1 && call.Text(1) is { Length: > 0 };
        return (call.Name, call.Args.Length) switch
        {
            ("substring", 2) when call.TypeOf(1).IsInteger => $"SUBSTR({text}, GREATEST({n}, 1))",
            ("substring", 3) => $"SUBSTR({text}, GREATEST({n}, 1), GREATEST({call[2]} + LEAST({n} - 1, 0), 0))",
            ("left", 2) => First(text, $"CASE WHEN {n} < 0 THEN {length} + {n} ELSE {n} END"),
            ("right", 2) => $"SUBSTR({text}, GREATEST(1 - {n} + CASE WHEN {n} < 0 THEN 0 ELSE {length} END, 1))",
            ("lpad" or "rpad", var count) when First($"REPEAT({(count == 3 ? call[2] : "' '")}, GREATEST({n}, 0))",
                $"{n} - {length}") is var fill =>
                First(call.Name == "lpad" ? $"{fill} || {text}" : $"{text} || {fill}", n),
            ("string_to_array", 2) when hasDelimiter => $"SPLIT({text}, {n})",
            ("split_index", 3) when hasDelimiter => call.Long(2) > 0 ? $"SPLIT_INDEX({List(call.Args)})"
                : $"CASE WHEN {text} = '' AND {call[2]} = 0 THEN {text} ELSE SPLIT_INDEX({List(call.Args)}) END",
            ("split_part", 3) when hasDelimiter => $"CASE WHEN {text} IS NOT NULL AND {call[2]} <> 0 THEN COALESCE("
                + $"SPLIT_INDEX({text}, {n}, {call[2]} + CASE WHEN {call[2]} > 0 THEN -1 "
                + $"ELSE CARDINALITY(SPLIT({text}, {n})) END), '') END",
            _ => null,
        };

        static string First(string text, string count) => $"SUBSTR({text}, 1, GREATEST({count}, 0))";
    }
}
