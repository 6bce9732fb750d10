using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Millrace.Integration.Life;

/// <summary>A response to <c>GET /pipelines/NAME</c>, read without the product's types.</summary>
internal sealed class Status(JsonNode json)
{
    private static readonly JsonSerializerOptions Readable =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public string State => $"{json["state"]}";

    public TimeSpan Lag => TimeSpan.FromSeconds((double?)json["lag_seconds"] ?? 0);

    /// <summary>The names, without their schema, of the tables that are set aside or are coming back.</summary>
    public IEnumerable<string> SetAside => TablesIn("waiting", "copying", "indexing")
        .Where(table => $"{table["reason"]}" == "it was set aside").Concat(TablesIn("set_aside"))
        .Select(table => $"{table["name"]}".Split('.')[^1]);

    public bool NeedsUser =>
        State == "failed" || TablesIn("set_aside").Any() || (State == "following" && json["problem"] is not null);

    public bool IsCopying => State is "copying" or "indexing" || TablesIn("copying", "indexing").Any();

    public bool IsHealthy => State == "following" && !NeedsUser && !IsCopying && !TablesIn("waiting").Any();

    /// <summary>Why the pipeline needs the user.</summary>
    public string Message => State == "failed"
        ? $"{json["problem"]}"
        : string.Join('\n', TablesIn("set_aside").Select(table => $"{table["reason"]}\nFix: {table["fix"]}")
            .Prepend($"{json["problem"]}"));

    public static Status Unavailable(string reason) =>
        new(new JsonObject { ["state"] = "unavailable", ["problem"] = reason });

    public override string ToString() => json.ToJsonString(Readable);

    private IEnumerable<JsonNode> TablesIn(params string[] states) =>
        (json["tables"]?.AsArray() ?? []).OfType<JsonNode>().Where(table => states.Contains($"{table["state"]}"));
}
