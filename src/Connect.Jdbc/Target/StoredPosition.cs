using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Connect.Journal;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>The text of a pipeline's fence in its target.</summary>
/// <param name="Position">Null before the first commit.</param>
/// <param name="AppliedThrough">The offset of the last change that was committed ahead of the position, because
/// MySQL commits at DDL. Null if there was none since the last copy.</param>
internal sealed record StoredPosition(JournalPosition? Position, long? AppliedThrough = null)
{
    public static StoredPosition Parse(string json) =>
        json.Length == 0 ? new(Position: null) : JsonSerializer.Deserialize(json, TargetJson.Default.StoredPosition)!;

    public string ToJson() => JsonSerializer.Serialize(this, TargetJson.Default.StoredPosition);
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(StoredPosition))]
[JsonSerializable(typeof(TableClaim))]
[JsonSerializable(typeof(Dictionary<string, string?>))]
internal sealed partial class TargetJson : JsonSerializerContext;
