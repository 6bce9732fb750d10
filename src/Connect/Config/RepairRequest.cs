using System.Text.Json;
using System.Text.Json.Serialization;

namespace Millrace.Connect.Config;

/// <summary>
/// A user's request to copy tables again. It is part of the capture's properties, so it reaches the capture and each
/// of its readers in any state. Each of them stores the id of the last request that it has taken.
/// </summary>
/// <param name="Id">The time of the request in milliseconds since the Unix epoch, and above all earlier ids.</param>
/// <param name="Pipeline">The pipeline that the user has named.</param>
/// <param name="Tables">Full names; null for all tables.</param>
internal sealed record RepairRequest(long Id, string Pipeline, IReadOnlyList<string>? Tables)
{
    private const int MaxKept = 16;

    /// <summary>Lets a source that has gone back in time overwrite the target of that pipeline.</summary>
    public bool OverwritesTarget { get; init; }

    /// <summary>Whether the command resync has made it, and not a comparison or a changed definition.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsResync { get; init; }

    /// <summary>Whether no removal is missing, so that a row which only a target has is its user's.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool KeepsRows { get; init; }

    /// <summary>Whether a pipeline's steady comparison has made it, so that it concerns no other reader.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsOfComparison { get; init; }

    /// <summary>Whether its user means only that reader, and nothing shows that the capture lacks changes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsOfOneReader { get; init; }

    /// <summary>Whether a restore of the server has made it, and no user.</summary>
    [JsonIgnore]
    public bool IsOfRestore => Pipeline is "";

    /// <summary>Whether a reader of the capture must copy the tables.</summary>
    public bool Concerns(string reader) => Pipeline == reader || !(IsOfComparison || IsOfOneReader);

    /// <summary>The property's value in a capture that was restored at a time.</summary>
    public static string AppendRestore(IReadOnlyDictionary<string, string> capture, long timeMs) =>
        Append(capture, Encode([new(timeMs, Pipeline: "", Tables: null)]));

    /// <summary>The requests in a capture's properties, the oldest first.</summary>
    public static List<RepairRequest> AllOf(IReadOnlyDictionary<string, string> capture) =>
        capture.GetValueOrDefault(JournalProperties.Repairs.Name) is { Length: > 0 } text
            ? JsonSerializer.Deserialize<List<RepairRequest>>(text) ?? []
            : [];

    /// <summary>The property's value after a patch, which adds its requests, so that no concurrent one is lost.
    /// </summary>
    /// <exception cref="ConfigException">The patch is no list of requests.</exception>
    public static string Append(IReadOnlyDictionary<string, string> capture, string patch)
    {
        try
        {
            var all = AllOf(capture);
            var known = all.Select(request => Encode([request])).ToHashSet();
            foreach (var request in JsonSerializer.Deserialize<List<RepairRequest?>>(patch) ?? [])
            {
                if (request is not null && !known.Contains(Encode([request])))
                    all.Add(request with { Id = Math.Max(request.Id, all is [.., var last] ? last.Id + 1 : 0) });
            }
            return Encode(all);
        }
        catch (JsonException)
        {
            throw new ConfigException(JournalProperties.Repairs.Name, null, "is set by 'millrace pipeline resync'");
        }
    }

    /// <summary>The property's value. The oldest request that is kept stands for those that are not.</summary>
    public static string Encode(IReadOnlyList<RepairRequest> requests)
    {
        var kept = requests.TakeLast(MaxKept).ToList();
        if (requests.Count > MaxKept)
            kept[0] = new(kept[0].Id, kept[0].Pipeline, Tables: null) { OverwritesTarget = kept[0].OverwritesTarget };

        // A dollar sign is escaped, so that no table's name is taken for a reference to a secret.
        return JsonSerializer.Serialize(kept).Replace("$", @"\u0024", StringComparison.Ordinal);
    }
}
