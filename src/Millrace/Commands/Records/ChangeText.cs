using System.Text.Json;
using Millrace.Admin.Records;

namespace Millrace.Commands.Records;

/// <summary>
/// Formats a row change as one line: + id=4 total=19.90 for an insert, ~ id=4 total=19.90->24.90 for an update, - id=4
/// for a delete, = for a snapshot read.
/// </summary>
internal static class ChangeText
{
    public static string Of(DebeziumChange change, DecodedValue key)
    {
        var before = Fields(change.Before);
        var after = Fields(change.After);
        var keys = Fields(RecordText.RowOf(key));
        var fields = change.Operation switch
        {
            "u" => after.Where(field => keys.ContainsKey(field.Key) || before.Count == 0
                    || before.GetValueOrDefault(field.Key) != field.Value)
                .Select(field => before.TryGetValue(field.Key, out var old) && old != field.Value
                    ? $"{field.Key}={old}->{field.Value}" : $"{field.Key}={field.Value}"),
            "d" => (keys.Count > 0 ? keys : before).Select(field => $"{field.Key}={field.Value}"),
            _ => after.Select(field => $"{field.Key}={field.Value}"),
        };
        return string.Join(' ', fields.Prepend(change.Operation switch
        {
            "c" => "+",
            "u" => "~",
            "d" => "-",
            "r" => "=",
            "t" => "truncated",
            "m" => change.Migration is { } migration ? $"migration: {migration}" : "message",
            var other => other,
        }));
    }

    /// <summary>A row's fields as raw JSON, so that no number is rounded.</summary>
    private static Dictionary<string, string> Fields(string? json)
    {
        if (json is null)
            return [];
        using var document = JsonDocument.Parse(json);
        var row = document.RootElement;
        return row.ValueKind != JsonValueKind.Object ? []
            : row.EnumerateObject().ToDictionary(field => field.Name, field => field.Value.GetRawText());
    }
}
