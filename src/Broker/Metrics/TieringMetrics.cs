using System.Globalization;
using Millrace.Broker.Partitions;
using Millrace.Broker.Tiering;
using Millrace.Core.Model;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Broker.Metrics;

/// <summary>The metrics of tiered storage. Kafka has the first three by topic.</summary>
internal static class TieringMetrics
{
    private static readonly MetricTable<Tiers> Partitions = new(
        "Tiered partitions, by leader", ["topic", "partition"],
        it => [it.Leader.Id.Topic, it.Leader.Id.Partition.ToString(CultureInfo.InvariantCulture)])
    {
        {
            Gauge, "kafka_server_brokertopicmetrics_remotelogsizebytes", "Bytes of records in the remote store.",
            it => it.Known?.Bytes
        },
        {
            Gauge, "kafka_server_brokertopicmetrics_remotelogmetadatacount", "Segments in the remote store.",
            it => it.Known?.Segments
        },
        {
            Gauge, "kafka_server_brokertopicmetrics_remotecopylagbytes",
            "Bytes that are not uploaded yet, including those of the active segment.", it => it.Status.PendingBytes
        },
        {
            Gauge, "millrace_remote_upload_lag_seconds", "How long the oldest record that is not uploaded has waited "
            + "on this leader.", it => it.Status.LagMs(it.Now) / 1000.0
        },
        {
            Gauge, "millrace_partition_local_start_offset", "The first offset on the leader's disk.",
            it => it.Leader.Log.LocalStartOffset.Value
        },
    };

    private static readonly MetricTable<RemoteCalls> Calls = new(
        "Requests to the remote store", ["operation"], it => [it.Operation])
    {
        { Counter, "millrace_remote_requests_total", "Completed requests: put, get, list or delete.", it => it.Count },
        { Counter, "millrace_remote_request_errors_total", "Requests that failed or were refused.", it => it.Errors },
        { Counter, "millrace_remote_bytes_total", "Bytes of objects, uploaded or downloaded.", it => it.Bytes },
    };

    private static readonly MetricTable<TieredStorage> Storage = new("Tiered storage")
    {
        {
            Counter, "millrace_remote_damaged_objects_total", "Missing or corrupt objects that this node has found.",
            it => it.DamagedObjects
        },
        {
            Gauge, "millrace_remote_upload_interval_seconds", "The normal upload lag: remote.log.upload.interval.ms.",
            it => it.Setup.UploadIntervalMs / 1000.0
        },
        {
            Gauge, "millrace_restore_point_age_seconds", "The age of the last complete restore point; the time since "
                + "the start if this broker knows of none.", it => it.RestorePointAge?.Invoke().TotalSeconds
        },
    };

    public static IEnumerable<MetricTable> Tables => [Partitions, Calls, Storage];

    /// <param name="storage">Null on a node without a store, which has no samples.</param>
    public static IEnumerable<MetricFamily> Read(TieredStorage? storage, LocalReplicas topics, Instant now) =>
    [
        .. Partitions.Read(
            from partition in topics.Open
            let status = partition.Remote?.Status
            where status is not null
            select new Tiers(partition, status, now)),
        .. Calls.Read((storage?.Setup.Machine.Store as MeteredStore)?.Calls ?? []),
        .. Storage.Read(storage is null ? [] : [storage]),
    ];

    private sealed record Tiers(Partition Leader, RemoteStatus Status, Instant Now)
    {
        /// <summary>Null until the leader has read the store.</summary>
        public RemoteStatus? Known => Status.EndOffset == Offset.None ? null : Status;
    }
}
