using System.Text.Json;

namespace Millrace.Credentials.Http;

/// <summary>Describes an identity provider's refusal (RFC 6749, section 5.2).</summary>
public static class OAuthError
{
    private const int MaxLength = 300;
    private static readonly string[] Members = ["error", "error_description"];

    /// <summary>Returns the status, and the provider's error and description if the body has them.</summary>
    public static string Describe(int status, string body)
    {
        var cause = string.Concat(string.Join(": ", MembersOf(body)).Where(c => !char.IsControl(c)).Take(MaxLength));
        return cause.Length == 0 ? $"HTTP status {status}" : $"HTTP status {status} ({cause})";
    }

    private static IEnumerable<string> MembersOf(string body)
    {
        try
        {
            var json = JsonElement.Parse(body);
            return json.ValueKind != JsonValueKind.Object ? []
                : [.. Members.Select(name => json.TryGetProperty(name, out var value) ? $"{value}" : "")
                    .Where(text => text.Length > 0)];
        }
        catch (Exception notJson) when (notJson is JsonException or InvalidOperationException)
        {
            return [];
        }
    }
}
