using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Streams.Inputs;

namespace Millrace.Integration.Connect;

/// <summary>
/// A broker acknowledges a commit before it writes the markers. Until then a read_committed consumer gets the end of
/// the partition before that transaction's records.
/// </summary>
internal static class CommitMarkers
{
    /// <summary>Waits until every transaction that has records in the topics by now has its markers there.</summary>
    public static async Task AwaitAsync(string bootstrap, params string[] topics)
    {
        using var router = new RequestRouter(new ClientSettings(bootstrap));
        foreach (var topic in topics)
            await router.AwaitMarkersAsync(topic, TestContext.Current.CancellationToken);
    }
}
