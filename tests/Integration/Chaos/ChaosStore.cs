using System.Text.Json.Nodes;
using Millrace.Integration.Sinks;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>MinIO in the clients' namespace. With it, the source topic and its copy keep only seconds on disk.
/// </summary>
internal sealed class ChaosStore(PrivateMinio minio, NetworkNamespace host) : IAsyncDisposable
{
    public static readonly string[] Topics = [Ledger.Source, Ledger.Copy];

    public static readonly (string Name, string Value)[] TopicSettings =
        [("remote.storage.enable", "true"), ("local.retention.ms", "1000"), ("segment.ms", "2000")];

    private static readonly string Address = $"{Network.Address(Network.Clients)}:9000";

    public string[] Settings =>
    [
        "remote.log.storage.system.enable=true", $"remote.log.storage.url={Url}",
        "remote.log.manager.task.interval.ms=1000", "remote.log.upload.interval.ms=1000",
    ];

    private string Url => minio.RemoteUrl("chaos").Replace(minio.Url, $"http://{Address}", StringComparison.Ordinal);

    /// <summary>Creates the bucket on loopback, and then moves the server into the namespace.</summary>
    public static async Task<ChaosStore> Start(NetworkNamespace host)
    {
        var store = new ChaosStore(await PrivateMinio.StartAsync(), host);
        await store.Kill();
        store.Launch();
        return store;
    }

    public void Launch() => host.Guard(minio.Launch(Address, host.Launcher));

    public Task Kill()
    {
        host.Guard(null);
        return minio.KillAsync();
    }

    /// <summary>Waits until the leaders' disks have none of the records that exist now.</summary>
    public async Task Offload()
    {
        foreach (var topic in Topics)
        {
            var described = await Describe(topic);
            var ends = described["partitions"]!.AsArray().Select(partition => (long?)partition!["end"] ?? 1).ToList();
            await Poll.Until(
                async () => (described = await Describe(topic))["tiers"]?.AsArray()
                    .Count(tiers => (long)tiers!["local_start"]! >= ends[(int)tiers["partition"]!]) == ends.Count,
                () => $"{topic} is not offloaded up to {string.Join(", ", ends)}: {described}");
        }
    }

    /// <summary>Fails if <c>log verify</c> finds an error, and returns its report.</summary>
    public Task<string> Verify() => host.Run("", MillraceServer.Program, "log", "verify", Url);

    public async ValueTask DisposeAsync()
    {
        await Kill();
        await minio.DisposeAsync();
    }

    private async Task<JsonNode> Describe(string topic) => JsonNode.Parse(await host.Run(
        "", MillraceServer.Program, "topic", "describe", topic, "-o", "json", "--bootstrap", Network.Bootstrap))!;
}
