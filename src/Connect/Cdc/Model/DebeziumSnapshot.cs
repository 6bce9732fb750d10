using System.Text;
using System.Text.Json.Nodes;

namespace Millrace.Connect.Cdc.Model;

/// <summary>Finds the incremental snapshot that Debezium has left unfinished in its position. Pure.</summary>
internal static class DebeziumSnapshot
{
    /// <summary>Its value is a string with a JSON array.</summary>
    private const string Member = "incremental_snapshot_collections";

    /// <summary>Returns null if there is none. The fault has no tables if their names cannot be read.</summary>
    public static TopicFault? UnfinishedIn(byte[]? position) =>
        position is null || position.AsSpan().IndexOf(Encoding.UTF8.GetBytes($"\"{Member}\"")) < 0 ? null
        : new TopicFault("snapshot_not_continued",
            "Debezium had not finished an incremental snapshot, and it is not continued", TablesIn(position));

    private static List<string> TablesIn(byte[] position)
    {
        try
        {
            return [.. JsonNode.Parse($"{JsonNode.Parse(position)![Member]}")!.AsArray()
                .Select(table => table![$"{Member}_id"]!.ToString()).Distinct()];
        }
        catch (Exception e) when (CaptureOffset.IsMalformed(e))
        {
            return [];
        }
    }
}
