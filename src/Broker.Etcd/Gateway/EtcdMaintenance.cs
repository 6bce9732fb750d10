using System.Text.Json.Nodes;
using Millrace.Base;

namespace Millrace.Broker.Etcd.Gateway;

/// <summary>
/// Bounds etcd's size, which otherwise grows with every write until etcd refuses more. Each voter compacts the history
/// that is older than one round, and defragments its own member. An operator's etcd reuses its free pages.
/// </summary>
/// <param name="client">The cluster.</param>
/// <param name="own">This node's member; null if the etcd is the operator's.</param>
/// <param name="log">The server's log.</param>
internal sealed class EtcdMaintenance(EtcdClient client, EtcdEndpoint? own, Action<Notice> log)
{
    private static readonly TimeSpan DefragmentTimeout = TimeSpan.FromSeconds(60);

    private long _formerRevision;

    /// <summary>A smaller database is not worth the pause of a defragmentation.</summary>
    public long MinDefragmentBytes { get; init; } = 32 << 20;

    /// <summary>Compaction affects all users of an etcd, so an operator's keeps an hour of history.</summary>
    public TimeSpan Interval => own is null ? TimeSpan.FromHours(1) : TimeSpan.FromMinutes(1);

    /// <summary>Runs one round. What fails is done in the next.</summary>
    public async Task RunOnceAsync(CancellationToken stop)
    {
        try
        {
            var status = await (own?.CallAsync("maintenance/status", [], stop)
                ?? client.CallAsync("maintenance/status", [], stop));
            var former = _formerRevision;
            _formerRevision = EtcdEndpoint.Number(status["header"]!["revision"]);
            if (former > 0)
                await CompactAsync(former, stop);
            if (own is not null)
                await DefragmentAsync(own, status, stop);
        }
        catch (EtcdException)
        {
            // The metadata log reports a missing quorum.
        }
    }

    private async Task CompactAsync(long revision, CancellationToken stop)
    {
        try
        {
            await client.CallAsync("kv/compaction", new() { ["revision"] = $"{revision}", ["physical"] = true }, stop);
        }
        catch (EtcdException)
        {
            // Usually another voter has compacted further.
        }
    }

    private async Task DefragmentAsync(EtcdEndpoint member, JsonNode status, CancellationToken stop)
    {
        var size = EtcdEndpoint.Number(status["dbSize"]);
        var isFull = status["errors"]?.ToJsonString().Contains("NOSPACE", StringComparison.Ordinal) == true;
        if (!isFull && (size < MinDefragmentBytes || EtcdEndpoint.Number(status["dbSizeInUse"]) > size / 2))
            return;
        await member.CallAsync("maintenance/defragment", [], DefragmentTimeout, stop);
        log.Info($"Defragmented the etcd member's database of {size.As("bytes")} bytes.");
        if (!isFull)
            return;
        var alarm = new JsonObject
        {
            ["action"] = "DEACTIVATE", ["alarm"] = "NOSPACE", ["memberID"] = $"{status["header"]!["member_id"]}",
        };
        await member.CallAsync("maintenance/alarm", alarm, stop);
    }
}
