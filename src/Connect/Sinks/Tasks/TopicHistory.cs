using System.Globalization;
using System.Text;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Client.Tables;
using Millrace.Connect.Config;
using Millrace.Connect.Sources.Io;
using Millrace.Protocol;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>What a sink's offsets and versions of a topic refer to.</summary>
internal sealed record TopicIdentity(int Epoch, string Id, int Count)
{
    public static TopicIdentity? Parse(string? text) => text?.Split(' ') is ["millrace", var epoch, var id, var count]
        && int.TryParse(epoch, CultureInfo.InvariantCulture, out var number)
        && int.TryParse(count, CultureInfo.InvariantCulture, out var partitions) ? new(number, id, partitions) : null;

    public override string ToString() => $"millrace {Epoch} {Id} {Count}";
}

/// <summary>
/// Keeps the identity of each topic that a sink has read, in a compacted topic under the key "TOPIC GROUP". The group's
/// offsets cannot keep it alone, because brokers delete them with their topic.
/// </summary>
/// <param name="group">Replaces the connector's group in the keys, for entries that all connectors share.</param>
internal sealed class TopicHistory(
    RequestRouter router, ConnectorConfig config, Action<Notice> log, string? group = null)
{
    public const string Topic = "millrace-sink-topics";
    private const int RecordsAtOnce = 500;
    private static readonly TopicPartition Partition = new(Topic, 0);
    private readonly string _group = group ?? config.GroupId;
    private bool _exists;
    private bool _isRefused;

    /// <summary>
    /// Whether identities are stored, as of the last <see cref="ReadAsync"/>. The topic is not created in a cluster
    /// other than the worker's, which may be one that the user only means to read.
    /// </summary>
    public bool IsKept =>
        !_isRefused && (_exists || config[SinkProperties.ReadServers].Length == 0);

    /// <summary>Returns the identities by topic; none if the cluster refuses access.</summary>
    public async Task<Dictionary<string, TopicIdentity?>> ReadAsync(CancellationToken cancellation)
    {
        var found = new Dictionary<string, TopicIdentity?>();
        await TryAsync(async () =>
        {
            _exists |= await new TableScan(router, Topic).ReadAsync(record =>
            {
                if (Encoding.UTF8.GetString(record.Key ?? []).Split(' ', 2) is [var topic, var owner]
                    && owner == _group)
                    found[topic] = TopicIdentity.Parse(Encoding.UTF8.GetString(record.Value ?? []));
            }, cancellation);
        });
        return found;
    }

    /// <summary>The topic's end offset, which moves with each change; null if it is missing or refused.</summary>
    public async Task<long?> EndAsync(CancellationToken cancellation)
    {
        long? end = null;
        await TryAsync(async () => end = (await router.RangesAsync(Topic, cancellation))?.Values.Max(it => it.End));
        return end;
    }

    /// <summary>Stores identities after a <see cref="ReadAsync"/>. Null deletes one.</summary>
    public Task WriteAsync(Dictionary<string, TopicIdentity?> identities, CancellationToken cancellation) =>
        identities.Count == 0 ? Task.CompletedTask : TryAsync(async () =>
        {
            if (!IsKept)
                return;
            if (!_exists)
            {
                var defaults = KafkaProperties.All.ToDictionary(property => property.Name, it => it.Default ?? "");
                await new Topics(router, new ConnectorConfig(defaults, defaults), log)
                    .EnsureCompactedAsync(Topic, cancellation);
                _exists = true;
            }
            var producer = new PlainProducer(router, TimeProvider.System) { MayRepeat = true };
            foreach (var some in identities.Select(it => RecordOf(it.Key, _group, it.Value)).Chunk(RecordsAtOnce))
                await producer.AppendAsync(Partition, some, cancellation);
        });

    public static PlainRecord RecordOf(string topic, string group, TopicIdentity? identity) => new(
        Encoding.UTF8.GetBytes($"{topic} {group}"), identity is null ? null : Encoding.UTF8.GetBytes($"{identity}"));

    private async Task TryAsync(Func<Task> access)
    {
        try
        {
            await (_isRefused ? Task.CompletedTask : access());
        }
        catch (ClusterException refused) when (refused.Code is ErrorCode.TopicAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed or ErrorCode.PolicyViolation)
        {
            _isRefused = true;
            log($"the sink may not notice a topic that is created again while it is down, because it cannot use "
                + $"topic {Topic.As("topic")}: {refused.Message.As("reason")}");
        }
    }
}
