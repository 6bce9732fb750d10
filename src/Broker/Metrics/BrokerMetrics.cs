using System.Globalization;
using Millrace.Broker.Fetching;
using Millrace.Broker.Io;
using Millrace.Core.Log;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Broker.Metrics;

/// <summary>The catalogue of what a broker tells of itself. What others have a name for has that name.</summary>
public static class BrokerMetrics
{
    internal static readonly MetricTable<ApiFigures> Requests = new("Requests", ["api"], it => [it.Api.ToString()])
    {
        { Counter, "millrace_requests_total", "Requests that were answered.", it => it.Duration.Count },
        { Counter, "millrace_request_bytes_total", "Bytes of the requests.", it => it.BytesReceived },
        { Counter, "millrace_response_bytes_total", "Bytes of the answers.", it => it.BytesSent },
        {
            "millrace_request_duration_seconds", "From the moment a request has come whole until its answer is "
            + "written. A Fetch waits for records as long as its client wants.", it => it.Duration
        },
        {
            Counter, "millrace_request_throttle_seconds_total", "How long clients were told to wait, for they were "
            + "over their quotas.", it => it.ThrottledMs / 1000.0
        },
    };

    internal static readonly MetricTable<(ApiKey Api, ErrorCode Error, long Count)> Errors = new(
        "Errors", ["api", "error"], it => [it.Api.ToString(), it.Error.ToString()])
    {
        {
            Counter, "millrace_request_errors_total", "Error codes in answers, such as KafkaStorageError.",
            it => it.Count
        },
    };

    internal static readonly MetricTable<NodeMetrics> Clients = new("What is kept for clients, and the limits of it")
    {
        { Counter, "millrace_connections_accepted_total", "Connections since the start.", it => it.Acceptor.Accepted },
        {
            Counter, "millrace_connections_refused_total", "Connections closed because of max.connections.per.ip, "
            + "max.connections or the limit of open files.", it => it.Acceptor.Refused
        },
        {
            Counter, "millrace_connections_expired_total", "Connections closed after connections.max.idle.ms.",
            it => it.Acceptor.Quotas.Expired
        },
        {
            Counter, "millrace_connections_blocked_seconds_total", "Time for which listeners left new connections "
            + "waiting, as at max.connections or max.connection.creation.rate.", it => it.Acceptor.BlockedSeconds
        },
        {
            Gauge, "millrace_connections_capacity", "Client connections that the limit of open files leaves room for.",
            it => it.Acceptor.Quotas.Descriptors
        },
        { Gauge, "millrace_connections", "Clients that are connected.", it => it.Connections },
        { Gauge, "millrace_connections_limit", "Files and sockets that the process may open.", _ => OpenFiles.Limit },
        {
            Gauge, "millrace_queued_requests_bytes", "Held for requests that are not whole, or not answered.",
            it => it.Loops.Sum(loop => loop.Requests.Bytes)
        },
        {
            Gauge, "millrace_queued_requests_limit_bytes", "The most of it: queued.max.request.bytes.",
            it => Limit(it.Loops.Select(loop => loop.Requests))
        },
        {
            Gauge, "millrace_queued_responses_bytes", "Held for responses that clients have not taken.",
            it => it.Loops.Sum(loop => loop.Responses.Bytes)
        },
        {
            Gauge, "millrace_queued_responses_limit_bytes", "The most of it: queued.max.response.bytes.",
            it => Limit(it.Loops.Select(loop => loop.Responses))
        },
        { Gauge, "millrace_fetch_sessions", "Incremental fetch sessions.", it => it.Apis.FetchSessions.Count },
        {
            Gauge, "millrace_fetch_sessions_limit", "The most of them: " + FetchSessions.Slots + ".",
            it => it.Apis.Settings.Int(FetchSessions.Slots)
        },
        {
            Gauge, "millrace_fetch_session_partitions", "Partitions in all fetch sessions.",
            it => it.Apis.FetchSessions.Weight
        },
        { Gauge, "millrace_fetch_session_partitions_limit", "The most of them.", _ => FetchSessions.MostWeight },
        {
            Gauge, "millrace_groups", "Groups that have members or committed offsets.",
            it => it.Apis.Groups.Shards.Sum(shard => shard.Count(core => core.GroupCount))
        },
        {
            Gauge, "millrace_coordinator_groups", "Groups of the partition of __consumer_offsets that has most.",
            it => it.Apis.Groups.Shards.Max(shard => (long?)shard.Count(core => core.GroupCount)) ?? 0
        },
        {
            Gauge, "millrace_coordinator_groups_limit", "The most of them: group.coordinator.max.groups.",
            it => it.Apis.Settings.Int("group.coordinator.max.groups")
        },
        {
            Gauge, "millrace_coordinator_member_bytes", "Held for members by the partition that holds most.",
            it => it.Apis.Groups.Shards.Max(shard => (long?)shard.Count(core => core.MemberBytes)) ?? 0
        },
        {
            Gauge, "millrace_coordinator_member_limit_bytes", "The most of it: group.coordinator.max.member.bytes.",
            it => it.Apis.Settings.Long("group.coordinator.max.member.bytes")
        },
        {
            Gauge, "millrace_coordinator_transactional_ids",
            "Transactional ids of the partition of __transaction_state that has most.",
            it => it.Apis.Transactions.Shards.Max(shard => (long?)shard.Count(core => core.IdCount)) ?? 0
        },
        {
            Gauge, "millrace_coordinator_transactional_ids_limit", "The most of them: transaction.coordinator.max.ids.",
            it => it.Apis.Settings.Int("transaction.coordinator.max.ids")
        },
        {
            Gauge, "millrace_partition_producers", "Idempotent producers known to the partition that knows most.",
            it => it.Apis.Topics.Open.Select(partition => partition.Log.ProducerCount).DefaultIfEmpty().Max()
        },
        { Gauge, "millrace_partition_producers_limit", "The most of them.", _ => ProducerStates.MaxProducers },
    };

    internal static readonly MetricTable<NodeMetrics> Storage = new("Storage")
    {
        {
            "millrace_log_flush_duration_seconds", "Forcing a log to stable storage, which acks=all waits for.",
            it => it.Committer.Durations
        },
        {
            Gauge, "millrace_log_unflushed_bytes", "Appended to all logs and not forced to stable storage yet.",
            it => it.Apis.Topics.Open.Sum(partition => partition.Log.UnflushedBytes)
        },
        {
            Gauge, "millrace_logs_unopened", "Logs that nobody has used since the start. After an unclean stop each is "
            + "recovered when it is opened, which happens soon.",
            it => it.Apis.Topics.Topics.Sum(topic => topic.Partitions.Count(log => !log.IsOpen && !log.IsNew))
        },
        {
            Gauge, "millrace_logs_full", "Logs whose last append found no room on the disk.",
            it => it.Apis.Topics.Open.Count(partition => partition.Log.IsDiskFull)
        },
        { Gauge, "millrace_disk_size_bytes", "The volume of the data directory.", it => Known(it.Space.Total) },
        { Gauge, "millrace_disk_free_bytes", "What may still be written to it.", it => Known(it.Space.Usable) },
        {
            Gauge, "kafka_log_logmanager_offlinelogdirectorycount",
            "1 when the data directory has failed to store something and takes no more writes.",
            it => it.Disk.Failure is null ? 0 : 1
        },
    };

    internal static readonly MetricTable<NodeMetrics> Cluster = new("Cluster")
    {
        { Gauge, "kafka_brokers", "Brokers of the cluster.", _ => 1 },
        { Gauge, "kafka_controller_kafkacontroller_activecontrollercount", "1 for the active controller.", _ => 1 },
        {
            Gauge, "kafka_controller_kafkacontroller_offlinepartitionscount", "Partitions that can't be used, for "
            + "their disk has failed.", it => it.Apis.Topics.Open.Count(partition => partition.Log.IsOffline)
        },
        {
            Gauge, "kafka_server_replicamanager_partitioncount", "Partitions on this broker.",
            it => it.Apis.Topics.Topics.Sum(topic => topic.Partitions.Length)
        },
        {
            Gauge, "kafka_server_replicamanager_leadercount", "Those that it leads.",
            it => it.Apis.Topics.Topics.Sum(topic => topic.Partitions.Length)
        },
        { Gauge, "kafka_server_replicamanager_underreplicatedpartitions", "Those that lack replicas.", _ => 0 },
    };

    internal static readonly MetricTable<NodeMetrics> Brokers = new("Brokers", ["id", "address"],
        it => [it.Apis.Node.NodeId.ToString(CultureInfo.InvariantCulture), it.Address])
    {
        { Gauge, "kafka_broker_info", "1 for each broker.", _ => 1 },
    };

    /// <summary>All that a node tells.</summary>
    public static IReadOnlyList<MetricTable> Tables =>
    [
        Requests, Errors, Clients, Storage, Cluster, Brokers, TopicMetrics.Topics, TopicMetrics.Partitions,
        TopicMetrics.Leaders, GroupMetrics.Groups, GroupMetrics.States, GroupMetrics.Topics, GroupMetrics.Partitions,
        TransactionMetrics.States, TransactionMetrics.All,
    ];

    private static double? Limit(IEnumerable<MemoryBudget> budgets) =>
        budgets.All(budget => budget.IsLimited) ? budgets.Sum(budget => budget.MostBytes) : null;

    private static double? Known(long bytes) => bytes < 0 ? null : bytes;
}
