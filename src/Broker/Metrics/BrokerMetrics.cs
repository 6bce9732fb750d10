using System.Globalization;
using Millrace.Base;
using Millrace.Broker.Fetching;
using Millrace.Broker.Io;
using Millrace.Broker.Network;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Broker.Metrics;

/// <summary>The catalogue of broker metrics. Metrics that other tools also export use the same names.</summary>
public static class BrokerMetrics
{
    internal static readonly MetricTable<ApiMetrics> Requests = new("Requests", ["api"], it => [it.Api.ToString()])
    {
        { Counter, "millrace_requests_total", "Completed requests.", it => it.Duration.Count },
        { Counter, "millrace_request_bytes_total", "Request bytes received.", it => it.BytesReceived },
        { Counter, "millrace_response_bytes_total", "Response bytes sent.", it => it.BytesSent },
        {
            "millrace_request_duration_seconds", "Time from receiving a complete request until its response is "
            + "written. For Fetch, this includes the long-poll wait.", it => it.Duration
        },
        {
            Counter, "millrace_request_throttle_seconds_total", "Throttle time returned to clients that exceeded "
            + "their quotas.", it => it.ThrottledMs / 1000.0
        },
    };

    internal static readonly MetricTable<(ApiKey Api, ErrorCode Error, long Count)> Errors = new(
        "Errors", ["api", "error"], it => [it.Api.ToString(), it.Error.ToString()])
    {
        {
            Counter, "millrace_request_errors_total", "Error codes in responses, such as KafkaStorageError.",
            it => it.Count
        },
    };

    internal static readonly MetricTable<NodeMetrics> Clients = new("Client resources and their limits")
    {
        { Counter, "millrace_connections_accepted_total", "Accepted connections.", it => it.Acceptor.Accepted },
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
            Gauge, "millrace_connections_capacity", "Client connections that the limit of open files allows.",
            it => it.Acceptor.Quotas.Descriptors
        },
        { Gauge, "millrace_connections", "Open client connections.", it => it.Connections },
        { Gauge, "millrace_connections_limit", "Files and sockets that the process may open.", _ => OpenFiles.Limit },
        {
            Gauge, "millrace_queued_requests_bytes", "Memory held for partial and in-flight requests.",
            it => it.Loops.Sum(loop => loop.Requests.Bytes)
        },
        {
            Gauge, "millrace_queued_requests_limit_bytes", "Request memory limit: queued.max.request.bytes.",
            it => Limit(it.Loops.Select(loop => loop.Requests))
        },
        {
            Gauge, "millrace_queued_responses_bytes", "Memory held for unsent responses.",
            it => it.Loops.Sum(loop => loop.Responses.Bytes)
        },
        {
            Gauge, "millrace_queued_responses_limit_bytes", "Response memory limit: queued.max.response.bytes.",
            it => Limit(it.Loops.Select(loop => loop.Responses))
        },
        { Gauge, "millrace_fetch_sessions", "Incremental fetch sessions.", it => it.Apis.FetchSessions.Count },
        {
            Gauge, "millrace_fetch_sessions_limit", "Maximum fetch sessions: " + BrokerConfigs.FetchSessionSlots + ".",
            it => it.Apis.Settings[BrokerConfigs.FetchSessionSlots]
        },
        {
            Gauge, "millrace_fetch_session_partitions", "Partitions in all fetch sessions.",
            it => it.Apis.FetchSessions.Weight
        },
        {
            Gauge, "millrace_fetch_session_partitions_limit", "Maximum partitions in all fetch sessions.",
            _ => FetchSessions.MaxWeight
        },
        {
            Gauge, "millrace_groups", "Groups that have members or committed offsets.",
            it => it.Apis.Groups.Shards.Sum(shard => shard.Count(core => core.GroupCount))
        },
        {
            Gauge, "millrace_coordinator_groups", "Most groups in any one __consumer_offsets partition.",
            it => it.Apis.Groups.Shards.Max(shard => (long?)shard.Count(core => core.GroupCount)) ?? 0
        },
        {
            Gauge, "millrace_coordinator_groups_limit", "Maximum groups per partition: group.coordinator.max.groups.",
            it => it.Apis.Settings[BrokerConfigs.GroupCoordinatorMaxGroups]
        },
        {
            Gauge, "millrace_coordinator_member_bytes", "Most memory held for group members in any one partition.",
            it => it.Apis.Groups.Shards.Max(shard => (long?)shard.Count(core => core.MemberBytes)) ?? 0
        },
        {
            Gauge, "millrace_coordinator_member_limit_bytes",
            "Member memory limit per partition: group.coordinator.max.member.bytes.",
            it => it.Apis.Settings[BrokerConfigs.GroupCoordinatorMaxMemberBytes]
        },
        {
            Gauge, "millrace_coordinator_transactional_ids",
            "Most transactional ids in any one __transaction_state partition.",
            it => it.Apis.Transactions.Shards.Max(shard => (long?)shard.Count(core => core.IdCount)) ?? 0
        },
        {
            Gauge, "millrace_coordinator_transactional_ids_limit",
            "Maximum transactional ids per partition: transaction.coordinator.max.ids.",
            it => it.Apis.Settings[BrokerConfigs.TransactionCoordinatorMaxIds]
        },
        {
            Gauge, "millrace_partition_producers", "Most idempotent producers tracked by any one partition.",
            it => it.Apis.Topics.Open.Select(partition => partition.Log.ProducerCount).DefaultIfEmpty().Max()
        },
        {
            Gauge, "millrace_partition_producers_limit", "Maximum idempotent producers tracked per partition.",
            _ => ProducerStates.MaxProducers
        },
    };

    internal static readonly MetricTable<NodeMetrics> Security = new("Security")
    {
        { Counter, "millrace_login_failures_total", "Refused logins and TLS handshakes, on Kafka's listeners and "
            + "over HTTP.", it => it.Refusals.RefusedLogins },
        { Counter, "millrace_access_denials_total", "Denied operations, on Kafka's listeners and over HTTP.",
            it => it.Refusals.Denials },
        { Gauge, "millrace_audit_log_failing", "1 while the audit log cannot be written, so that its events wait in "
            + "memory.", it => it.Audit?.IsFailing == true ? 1 : 0 },
    };

    internal static readonly MetricTable<NodeMetrics> Storage = new("Storage")
    {
        {
            "millrace_log_flush_duration_seconds", "Duration of log flushes (fdatasync), which acks=all waits for.",
            it => it.FlushDurations
        },
        {
            Gauge, "millrace_log_unflushed_bytes", "Bytes appended to all logs but not yet flushed.",
            it => it.Apis.Topics.Open.Sum(partition => partition.Log.UnflushedBytes)
        },
        {
            Gauge, "millrace_logs_unopened", "Logs not yet opened since startup. After an unclean shutdown each is "
            + "recovered when it is opened, which happens soon.",
            it => it.Apis.Topics.Topics.Sum(topic => topic.Partitions.Count(log => !log.IsOpen && !log.IsNew))
        },
        {
            Gauge, "millrace_logs_full", "Logs whose last append failed because the disk is full.",
            it => it.Apis.Topics.Open.Count(partition => partition.Log.IsDiskFull)
        },
        {
            Gauge, "millrace_disk_size_bytes", "Size of the data volume; of several, that with the least free space.",
            it => Known(it.Space.Total)
        },
        {
            Gauge, "millrace_disk_free_bytes", "Free space on the data volume; of several, the least.",
            it => Known(it.Space.Usable)
        },
        {
            Gauge, "kafka_log_logmanager_offlinelogdirectorycount",
            "Data directories that are offline, after a storage failure or since the start.",
            it => it.Apis.Directories.All.Count(dir => dir.Disk.Failure is not null)
        },
        {
            Gauge, "kafka_server_replicamanager_offlinereplicacount",
            "Replicas on this broker whose data directory is offline or no longer in log.dirs.",
            it => it.Apis.Topics.All.Count(partition => partition.Directory!.Disk.Failure is not null)
        },
    };

    internal static readonly MetricTable<NodeMetrics> Cluster = new("Cluster")
    {
        { Gauge, "kafka_brokers", "Brokers of the cluster that are not fenced.", it => it.Brokers },
        {
            Gauge, "kafka_controller_kafkacontroller_activecontrollercount", "1 for the active controller.",
            it => it.Apis.Metadata.ControllerId == it.Apis.Metadata.NodeId ? 1 : 0
        },
        {
            Gauge, "kafka_server_raftmetrics_current_leader", "Node id of the active controller; -1 without a quorum.",
            it => it.Apis.Metadata.ControllerId
        },
        {
            Gauge, "kafka_server_raftmetrics_number_of_voters", "Voters of the metadata quorum.",
            it => it.Apis.Metadata.Voters?.Voters.Count ?? 1
        },
        {
            Gauge, "kafka_server_raftmetrics_uncommitted_voter_change", "1 while a voter is being added or removed.",
            it => it.Apis.Metadata.Voters?.Change is null ? 0 : 1
        },
        {
            Gauge, "kafka_controller_kafkacontroller_fencedbrokercount", "Registered brokers that are down.",
            it => it.Apis.Metadata.Image.Brokers.Brokers.Values.Count(broker => broker.IsFenced)
        },
        {
            Gauge, "kafka_controller_kafkacontroller_offlinepartitionscount", "Partitions without a leader, and "
            + "those that this broker leads and that are offline after a disk failure.", it => it.OfflinePartitions
        },
        {
            Gauge, "kafka_server_replicamanager_partitioncount", "Partitions on this broker.",
            it => it.Apis.Topics.All.Count()
        },
        {
            Gauge, "kafka_server_replicamanager_leadercount", "Partitions that this broker leads.",
            it => it.Leaders.Count()
        },
        {
            Gauge, "kafka_server_replicamanager_underreplicatedpartitions",
            "Partitions that this broker leads with a replica outside the ISR.",
            it => it.Leaders.Count(partition => partition.Image.IsUnderReplicated)
        },
        {
            Gauge, "kafka_server_replicamanager_underminisrpartitioncount",
            "Partitions that this broker leads and that refuse acks=all, because too few replicas are in sync.",
            it => it.Leaders.Count(partition => partition.IsUnderMinIsr)
        },
        {
            Counter, "kafka_server_replicamanager_isrshrinks_total",
            "Times that a replica left the ISR of a partition that this broker leads.", it => it.Apis.Topics.IsrShrinks
        },
        {
            Counter, "kafka_server_replicamanager_isrexpands_total",
            "Times that a replica joined the ISR of a partition that this broker leads.",
            it => it.Apis.Topics.IsrExpansions
        },
        {
            Gauge, "kafka_server_replicafetchermanager_maxlag",
            "The most committed records that a follower on this broker lacks, as of its last fetch.",
            it => it.Apis.Topics.All.Select(partition => partition.LagBehindLeader).DefaultIfEmpty().Max()
        },
    };

    internal static readonly MetricTable<NodeMetrics> Brokers = new("Brokers", ["id", "address"],
        it => [it.Apis.Node.NodeId.ToString(CultureInfo.InvariantCulture), it.Address])
    {
        { Gauge, "kafka_broker_info", "1 for each broker.", _ => 1 },
    };

    internal static readonly MetricTable<IGrouping<(string Kind, ProblemSeverity Severity), Problem>> Problems = new(
        "Problems", ["kind", "severity"],
        it => [it.Key.Kind, it.Key.Severity == ProblemSeverity.Error ? "error" : "warning"])
    {
        {
            Gauge, "millrace_node_problems", "Problems that this node reports, which 'millrace doctor' describes.",
            it => it.Count()
        },
    };

    internal static readonly MetricTable<MemberStatus> Members = new(
        "etcd members", ["version"], it => [it.Version ?? ""])
    {
        { Gauge, "millrace_etcd_member_info", "1 on a voter whose etcd member has served since its start.", _ => 1 },
    };

    /// <summary>All metric tables of a node.</summary>
    public static IReadOnlyList<MetricTable> Tables =>
    [
        Requests, Errors, Clients, Security, Storage, DirectoryMetrics.Directories, Cluster, Brokers, Problems,
        Members, TopicMetrics.Topics, TopicMetrics.Partitions, TopicMetrics.Leaders, TopicMetrics.Omitted,
        GroupMetrics.Groups, GroupMetrics.States, GroupMetrics.Topics, GroupMetrics.Partitions,
        TransactionMetrics.States, TransactionMetrics.All, .. TieringMetrics.Tables,
    ];

    private static double? Limit(IEnumerable<MemoryBudget> budgets) =>
        budgets.All(budget => budget.IsLimited) ? budgets.Sum(budget => budget.MaxBytes) : null;

    private static double? Known(long bytes) => bytes < 0 ? null : bytes;
}
