using System.Text.Json.Nodes;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Http.Search;

/// <summary>Keeps claims in the _meta of their index, which passes them to its successors and clones.</summary>
internal sealed class IndexClaims(SearchSettings settings) : IClaimStore
{
    private const string Member = "millrace_owners";

    private readonly SearchClient _client = new(settings);

    public string PlaceOf(string topic) => settings.IndexOf(topic);

    public async Task<List<StoredClaim>> ReadAsync(IReadOnlyCollection<string> places, CancellationToken cancellation)
    {
        var claims = new List<StoredClaim>();
        foreach (var index in places)
        {
            var meta = await MetaAsync(index, cancellation) ?? [];
            claims.AddRange(OwnersIn(meta).Select(
                owner => new StoredClaim(index, owner.Key, $"{owner.Value}", RemovalOf(index, meta, owner.Key))));
        }
        return claims;
    }

    /// <summary>Without index.managed, the pipeline changes no mapping.</summary>
    public async Task<List<string>> WriteAsync(
        string holder, IReadOnlyDictionary<string, string?> claims, CancellationToken cancellation)
    {
        var absent = new List<string>();
        foreach (var (index, text) in claims.Where(_ => settings.Config[SearchProperties.Managed]))
        {
            if (await MetaAsync(index, cancellation) is not { } meta)
                absent.Add(index);
            else if ((string?)OwnersIn(meta)[holder] != text)
                await _client.SetMetaAsync(index, Member, With(OwnersIn(meta), holder, text), cancellation);
        }
        return absent;
    }

    public void Dispose() => _client.Dispose();

    private static JsonObject OwnersIn(JsonObject meta) => meta[Member] as JsonObject ?? [];

    /// <param name="value">Null removes the member.</param>
    private static JsonObject With(JsonObject members, string name, JsonNode? value)
    {
        var changed = members.DeepClone().AsObject();
        changed.Remove(name);
        if (value is not null)
            changed[name] = value;
        return changed;
    }

    /// <summary>A request replaces all of _meta.</summary>
    private static string RemovalOf(string index, JsonObject meta, string holder)
    {
        var body = new JsonObject { ["_meta"] = With(meta, Member, With(OwnersIn(meta), holder, null)) };
        return $"run in this target: PUT /{Uri.EscapeDataString(index)}/_mapping {body.ToJsonString()}";
    }

    /// <summary>Null if the index does not exist.</summary>
    private async Task<JsonObject?> MetaAsync(string index, CancellationToken cancellation) =>
        await _client.UuidsAsync(index, cancellation) is [] ? null
            : (await _client.MappingAsync(index, cancellation))["_meta"] as JsonObject ?? [];
}
