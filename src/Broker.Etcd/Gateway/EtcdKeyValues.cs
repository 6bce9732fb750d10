using System.Text;
using System.Text.Json.Nodes;
using Millrace.Broker.Cluster.Quorum;

namespace Millrace.Broker.Etcd.Gateway;

/// <summary>Translates between the store's reads, writes and watches and etcd's JSON. All keys get a prefix.</summary>
internal sealed class EtcdKeyValues(string prefix)
{
    public JsonObject Range(string from, string to) => new() { ["key"] = Key(from), ["range_end"] = Key(to) };

    public JsonObject Transaction(StoreWrite write) => new()
    {
        ["compare"] = new JsonArray([.. write.Conditions.Select(Comparison)]),
        ["success"] = new JsonArray(
        [
            .. write.Deletes.Select(it => new JsonObject { ["request_delete_range"] = Range(it.From, it.To) }),
            .. write.Puts.Select(it => new JsonObject
            {
                ["request_put"] = new JsonObject { ["key"] = Key(it.Key), ["value"] = Text(it.Value) },
            }),
        ]),
    };

    public JsonObject Watch(string from, string to, long afterRevision)
    {
        var watch = Range(from, to);
        watch["start_revision"] = $"{afterRevision + 1}";
        watch["filters"] = new JsonArray(JsonValue.Create("NODELETE"));
        return new JsonObject { ["create_request"] = watch };
    }

    public StoreRange RangeOf(JsonNode response) => new(
        [.. (response["kvs"]?.AsArray() ?? []).Select(Entry)], EtcdEndpoint.Number(response["header"]!["revision"]));

    public List<StoreEntry> PutsOf(JsonNode watched) =>
        [.. (watched["events"]?.AsArray() ?? []).Select(change => Entry(change!["kv"]))];

    private JsonNode Comparison((string Key, byte[]? Value) condition) => condition.Value is { } value
        ? new JsonObject { ["key"] = Key(condition.Key), ["target"] = "VALUE", ["value"] = Text(value) }
        : new JsonObject { ["key"] = Key(condition.Key), ["target"] = "VERSION", ["version"] = "0" };

    private string Key(string key) => Text(Encoding.UTF8.GetBytes(prefix + key));

    private StoreEntry Entry(JsonNode? pair) =>
        new(Encoding.UTF8.GetString(Bytes(pair!["key"]))[prefix.Length..], Bytes(pair["value"]));

    private static string Text(byte[] bytes) => Convert.ToBase64String(bytes);

    private static byte[] Bytes(JsonNode? value) => Convert.FromBase64String(value?.GetValue<string>() ?? "");
}
