using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Keeps each claim in a property of its table. Each branch has its own owner.</summary>
internal sealed class ClaimProperties(ConnectorConfig config) : IClaimStore
{
    private const int MaxAttempts = 10;

    private readonly RestCatalog _catalog = new(config);
    private readonly TableSettings _settings = new(config);

    public string? PlaceOf(string topic) => !_settings.IsRouted && _settings.OfTopic(topic) is [var name] ? name : null;

    public async Task<List<StoredClaim>> ReadAsync(IReadOnlyCollection<string> places, CancellationToken cancellation)
    {
        var claims = new List<StoredClaim>();
        foreach (var name in places)
        {
            if (await LoadAsync(name, cancellation) is not { } table)
                continue;
            claims.AddRange(
                from property in table.Properties
                let holder = property.Key.Split('.')[^1]
                where property.Key == KeyOf(table, holder)
                select new StoredClaim(
                    name, holder, property.Value, $"remove the property {property.Key} of table {name}"));
        }
        return claims;
    }

    public async Task<List<string>> WriteAsync(
        string holder, IReadOnlyDictionary<string, string?> claims, CancellationToken cancellation)
    {
        var absent = new List<string>();
        foreach (var (name, text) in claims)
        {
            if (!await TryWriteAsync(name, holder, text, cancellation))
                absent.Add(name);
        }
        return absent;
    }

    public void Dispose() => _catalog.Dispose();

    private static string KeyOf(Table table, string holder) => $"millrace.owner.{table.Branch}.{holder}";

    private Task<Table?> LoadAsync(string name, CancellationToken cancellation) =>
        _catalog.LoadAsync(name, _settings.Branch(name), cancellation);

    /// <summary>Returns false if the table does not exist.</summary>
    private async Task<bool> TryWriteAsync(string name, string holder, string? text, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (await LoadAsync(name, cancellation) is not { } table)
                return false;
            var key = KeyOf(table, holder);
            var update = text is null
                ? new JsonObject { ["action"] = "remove-properties", ["removals"] = new JsonArray(key) }
                : new JsonObject { ["action"] = "set-properties", ["updates"] = new JsonObject { [key] = text } };
            if (table.Properties.GetValueOrDefault(key) == text
                || await _catalog.CommitAsync(table, [], new JsonArray(update), cancellation))
                return true;
        }
        throw new SinkUnavailableException($"other commits to table {name} have won {MaxAttempts} times");
    }
}
