using Millrace.Connect.Http.Warehouses;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Keeps claims in the comment of their table.</summary>
internal sealed class CommentClaims(SnowflakeSettings settings) : ClaimLines("comment")
{
    private readonly SnowflakeApi _api = new(settings);

    public override string PlaceOf(string topic) => settings.TableOf(topic);

    public override void Dispose() => _api.Dispose();

    protected override async Task<Dictionary<string, string>> TextsAsync(
        IReadOnlyCollection<string> places, CancellationToken cancellation)
    {
        var tables = await _api.SqlAsync(
            $"SHOW TABLES IN SCHEMA {settings.QualifiedSchema}", cancellation, columns: ["name", "comment"]) ?? [];
        return tables.IntersectBy(places, row => row[0]).ToDictionary(row => $"{row[0]}", row => $"{row[1]}");
    }

    protected override Task SetTextAsync(string place, string text, CancellationToken cancellation) => _api.SqlAsync(
        $"COMMENT ON TABLE {settings.Qualified(place)} IS {SnowflakeSettings.Literal(text)}", cancellation);
}
