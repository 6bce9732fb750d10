using Millrace.Connect.Config;
using Millrace.Connect.Http.Warehouses;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Keeps claims in the description of their table, which passes it to its successor.</summary>
internal sealed class DescriptionClaims(ConnectorConfig config) : ClaimLines("description")
{
    private readonly BigQuerySettings _settings = new(config);
    private readonly BigQueryApi _api = new(config);

    public override string PlaceOf(string topic) => $"{_settings.TableOf(topic)}";

    public override void Dispose() => _api.Dispose();

    protected override async Task<Dictionary<string, string>> TextsAsync(
        IReadOnlyCollection<string> places, CancellationToken cancellation)
    {
        var texts = new Dictionary<string, string>();
        foreach (var place in places)
        {
            if (await _api.TableAsync(NameOf(place), cancellation) is { } table)
                texts[place] = $"{table["description"]}";
        }
        return texts;
    }

    protected override Task SetTextAsync(string place, string text, CancellationToken cancellation) =>
        _api.DescribeAsync(NameOf(place), text, cancellation);

    /// <summary>Only a project's name may have dots.</summary>
    private static TableName NameOf(string place)
    {
        var parts = place.Split('.');
        return new TableName(string.Join('.', parts[..^2]), parts[^2], parts[^1]);
    }
}
