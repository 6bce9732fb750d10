using System.Text.Json.Serialization;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Tiering;

/// <summary>
/// A deleted topic whose objects are still whole: this note is removed before the first of them. The property names
/// here are the stored format.
/// </summary>
/// <param name="Configs">The topic's own settings, and the defaults that its cluster had changed.</param>
internal sealed record DeletedTopic(
    string Id, string Name, int Partitions, Dictionary<string, string> Configs, long DeletedAtMs)
{
    public const string Folder = "deleted/";

    [JsonIgnore]
    public Uuid TopicId => Uuid.TryParse(Id, out Uuid id) ? id : Uuid.Zero;

    public static string KeyOf(Uuid id) => $"{Folder}{id.High:x16}{id.Low:x16}";

    /// <summary>The store's notes, oldest first. A corrupt one is skipped, so its objects stay.</summary>
    public static async Task<List<DeletedTopic>> ListAsync(RemoteObjects objects)
    {
        List<DeletedTopic> topics = [];
        await foreach (RemoteObject found in objects.ListAsync(Folder))
        {
            try
            {
                if (RemoteFormat.Decode<DeletedTopic>(await objects.GetAsync(found.Key)) is { } topic)
                    topics.Add(topic);
            }
            catch (RemoteStoreException failure) when (failure.Error == RemoteError.NotFound)
            {
                // It has expired since the listing.
            }
        }

        return [.. topics.OrderBy(topic => topic.DeletedAtMs)];
    }
}
