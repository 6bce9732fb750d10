using System.Text.Json.Nodes;

namespace Millrace.Commands.Cdc;

/// <summary>Reads the findings of the REST API. Kafka Connect and earlier releases report no wrong results.</summary>
internal static class WrongResults
{
    /// <summary>The findings of a list that say that a result is wrong, and that nobody has accepted.</summary>
    public static List<JsonObject> In(JsonNode? findings) =>
        [.. (findings as JsonArray ?? []).OfType<JsonObject>().Where(IsUnhealthy)];

    public static bool IsUnhealthy(JsonNode finding) =>
        $"{finding["is_wrong"]}" == "true" && $"{finding["is_accepted"]}" != "true";

    /// <summary>A wrong result's name and problem, its fix, and how to accept it.</summary>
    public static string[] LinesOf(JsonNode finding) =>
    [
        $"{finding["id"]}: {finding["problem"]}", $"To fix it: {finding["cure"]}", $"To accept it: {finding["accept"]}",
    ];
}
