using Millrace.Streams.Planning;
using Millrace.Streams.Values;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

/// <summary>
/// Reads the deletions in a table's topic as rows. Flink's JSON format skips tombstones, so the records are read as
/// text.
/// </summary>
internal sealed class DeletionFields(Relation relation)
{
    public const string Offset = "`_offset`", Written = "`_timestamp`";

    public static List<string> Columns =>
    [
        $"{FlinkScript.KeyColumn} STRING", "`value` STRING", $"{Offset} BIGINT METADATA FROM 'offset' VIRTUAL",
        $"{Written} TIMESTAMP_LTZ(3) METADATA FROM 'timestamp' VIRTUAL",
    ];

    public string Condition => relation.IsDebezium ? $"{Member("`value`", "['op']")} = 'd'" : "`value` IS NULL";

    public string Time => $"CAST({Written} AS TIMESTAMP(6))" is var written && relation.IsDebezium
        ? $"COALESCE({TimeTerms.FromMillis($"CAST({Member("`value`", "['source']['ts_ms']")} AS BIGINT)")}, {written})"
        : written;

    /// <summary>A column of the key, which is a JSON object or the value of the only column; NULL for any other.
    /// </summary>
    public string Read(int index, int scale)
    {
        var column = relation.AllColumns[index];
        var key = FlinkScript.KeyColumn;
        if (!relation.Key!.Contains(index))
            return $"CAST(NULL AS {Type(column.Type, scale)})";
        if (relation.Encoding != Encoding.Json
            || !(column.Type.IsInteger || column.Type.Kind is TypeKind.Text or TypeKind.Uuid))
            throw Refused($"FOR SYSTEM_TIME AS OF on \"{relation.Name}\"",
                "Flink finds the deletions of a JSON table whose key has integers, text and UUIDs.");
        var text = Member(key, JsonTerms.Key(column.Name));
        text = relation.Key!.Count > 1 ? text : $"COALESCE({text}, {Member(key, "")}, {key})";
        return column.Type.Kind == TypeKind.Uuid ? $"LOWER({text})" : $"CAST({text} AS {Type(column.Type)})";
    }

    private static string Member(string json, string path) =>
        $"COALESCE({JsonTerms.Scalar(json, path)}, {JsonTerms.Scalar(json, $"['payload']{path}")})";
}
