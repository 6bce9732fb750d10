using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>The values of a row without a key, as a digest that is equal in both databases.</summary>
internal readonly record struct RowContent(string Bucket, string Digest);

/// <summary>A table without a key has no ranges. A hash divides its rows into buckets, and each query scans it.
/// </summary>
internal sealed partial class CheckedTable
{
    private const int Buckets = 16_384;

    /// <summary>Only the forms count in which equal values have equal text.</summary>
    private string Bucket => _texts.Where((_, i) => _columns[i].Form is ValueForm.Text or ValueForm.Digest).ToList()
        is [_, ..] texts ? $"MOD({_sql.Checksum(texts)}, {Buckets})" : "0";

    public async Task<Dictionary<string, (long Rows, string? Sum)>> BucketsAsync(CancellationToken cancellation) =>
        (await _database.QueryAsync(
            $"SELECT {Bucket}, COUNT(*), CONCAT(SUM({_sql.Checksum(_texts)})) FROM {Filtered} TRUE GROUP BY 1",
            cancellation))
        .ToDictionary(row => row[0]!, row => (long.Parse(row[1]!, CultureInfo.InvariantCulture), row[2]));

    /// <summary>How often each row of some buckets occurs.</summary>
    public async Task<Dictionary<RowContent, int>> CountsAsync(
        IEnumerable<string> buckets, CancellationToken cancellation)
    {
        var found = await _database.QueryAsync($"SELECT {string.Join(", ", _texts)}, {Bucket} FROM {Filtered} "
            + $"{Bucket} IN ({string.Join(", ", buckets.Select(it => int.Parse(it, CultureInfo.InvariantCulture)))})",
            cancellation);
        return found.CountBy(row => new RowContent(row[^1]!, DigestOf(row))).ToDictionary();
    }

    private static string Canonical(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => "{" + string.Join(',', json.EnumerateObject()
            .Select(it => JsonSerializer.Serialize(it.Name) + Canonical(it.Value)).Order(StringComparer.Ordinal)) + "}",
        JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(Canonical))}]",
        JsonValueKind.String => JsonSerializer.Serialize(json.GetString()),
        JsonValueKind.Number when !json.TryGetInt64(out _) => Normalized(ValueForm.Float, json.GetRawText()),
        _ => json.GetRawText(),
    };

    private static string Canonical(ValueForm form, string text)
    {
        try
        {
            return form == ValueForm.Json ? Canonical(JsonElement.Parse(text, Deep)) : Normalized(form, text);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return text;
        }
    }

    private string DigestOf(string?[] row)
    {
        var texts = _columns.Zip(row, (column, text) => text is null ? null : Canonical(column.Form, text));
        return Convert.ToHexString(SHA256.HashData(JsonSerializer.SerializeToUtf8Bytes(texts)), 0, 16);
    }
}
