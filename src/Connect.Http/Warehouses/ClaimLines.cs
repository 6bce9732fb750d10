using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Http.Warehouses;

/// <summary>Keeps each claim as a line of the text that describes its table. The user's lines stay.</summary>
/// <param name="noun">What the warehouse calls that text.</param>
internal abstract class ClaimLines(string noun) : IClaimStore
{
    private const string Mark = "millrace-owner";

    public abstract string? PlaceOf(string topic);

    public async Task<List<StoredClaim>> ReadAsync(IReadOnlyCollection<string> places, CancellationToken cancellation)
    {
        var claims = new List<StoredClaim>();
        foreach (var (place, text) in await TextsAsync(places, cancellation))
        {
            foreach (var line in text.Split('\n'))
            {
                if (line.Split(' ', 3) is [Mark, var holder, var claim])
                    claims.Add(new StoredClaim(place, holder, claim,
                        $"remove the line that begins with '{Mark} {holder}' from the table's {noun}"));
            }
        }
        return claims;
    }

    public async Task<List<string>> WriteAsync(
        string holder, IReadOnlyDictionary<string, string?> claims, CancellationToken cancellation)
    {
        var texts = await TextsAsync([.. claims.Keys], cancellation);
        var start = $"{Mark} {holder} ";
        foreach (var (place, text) in texts)
        {
            var lines = (text.Length == 0 ? [] : text.Split('\n'))
                .ToLookup(line => line.StartsWith(start, StringComparison.Ordinal));
            string[] own = claims[place] is { } claim ? [start + claim] : [];
            if (!lines[true].SequenceEqual(own))
                await SetTextAsync(place, string.Join('\n', lines[false].Concat(own)), cancellation);
        }
        return [.. claims.Keys.Except(texts.Keys)];
    }

    public abstract void Dispose();

    /// <summary>The texts of those tables that exist.</summary>
    protected abstract Task<Dictionary<string, string>> TextsAsync(
        IReadOnlyCollection<string> places, CancellationToken cancellation);

    protected abstract Task SetTextAsync(string place, string text, CancellationToken cancellation);
}
