using Millrace.Admin;
using Millrace.Admin.Checks;
using Millrace.Admin.Replication;
using Millrace.Admin.Settings;
using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Admin;

/// <summary>What takes several brokers, a full disk or a dead one to plant; the rest is planted in a real
/// cluster.</summary>
public sealed class ClusterChecksTests
{
    private static readonly ClusterFacts Healthy = new(Cluster("a.example", "b.example"))
    {
        Topics = [Topic(new Partition(0, 1, 0, [1, 2], [1, 2], []))],
        TopicSettings = Settings(
            ("min.insync.replicas", "1"), ("cleanup.policy", "delete"), ("retention.ms", "1000000"),
            ("unclean.leader.election.enable", "false")),
    };

    private static readonly Dictionary<string, ClusterFacts> Planted = new()
    {
        ["advertised_listener_unreachable"] = Healthy with { Unreachable = new Dictionary<int, string> { [2] = "no" } },
        ["advertised_listener_loopback"] = Healthy with
        {
            Cluster = Cluster("a.example", "localhost"),
        },
        ["no_access_control"] = Healthy with { HasAuthorizer = false },
        ["partition_offline"] = Healthy with { Topics = [Topic(new Partition(0, -1, 0, [1, 2], [1], [2]))] },
        ["partition_under_replicated"] = Healthy with { Topics = [Topic(new Partition(0, 1, 0, [1, 2], [1], []))] },
        ["quorum_unavailable"] = Healthy with { Status = new([], new(-1, -1, []), []) },
        ["quorum_voter_down"] = Healthy with
        {
            Status = new([], new(1, 1, [new(1, true), new(2, true), new(3, false)]), []),
        },
        ["quorum_without_slack"] = Healthy with { Status = new([], new(1, 1, [new(1, true), new(2, true)]), []) },
        ["broker_down"] = Healthy with { Status = new([new(3, "c.example", 9092, null, IsUp: false)], null, []) },
        ["partition_under_min_isr"] = Healthy with
        {
            Status = new([], null, [new(new TopicPartition("t", 0), 1, [1, 2], [1]) { MinInSync = 2 }]),
        },
        ["rack_loss_stops_partitions"] = InRacks("aab", minInSync: 2),
        ["share_state_compacted"] = Internal(TopicName.ShareGroupState, ("cleanup.policy", "compact")),
        ["share_state_expires"] = Internal(TopicName.ShareGroupState, ("retention.bytes", "1000000")),
        ["internal_topic_not_compacted"] = Internal(TopicName.ConsumerOffsets, ("cleanup.policy", "delete")),
        ["single_replica"] = Healthy with { Topics = [Topic(new Partition(0, 1, 0, [1], [1], []))] },
        ["min_insync_without_slack"] = Healthy with { TopicSettings = Settings(("min.insync.replicas", "2")) },
        ["unclean_leader_election"] = Healthy with
        {
            TopicSettings = Settings(("unclean.leader.election.enable", "true")),
        },
        ["disk_nearly_full"] = Healthy with { Directories = [new LogDirectory(1, "/d", ErrorCode.None, 100, 9, [])] },
        ["data_directory_failed"] = Healthy with
        {
            Directories = [new LogDirectory(1, "/d", ErrorCode.KafkaStorageError, 100, 50, [])],
        },
        ["hanging_transaction"] = Healthy with
        {
            HangingTransactions = [new PartitionProducer(new TopicPartition("t", 0), 7, 0, 1, default, 5)],
        },
        ["local_retention_unset"] = Healthy with
        {
            TopicSettings = Settings(
                ("remote.storage.enable", "true"), ("local.retention.ms", "-2"), ("local.retention.bytes", "-2"),
                ("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")),
        },
        ["remote_upload_behind"] = Healthy with
        {
            TopicSettings = Settings(("remote.storage.enable", "true")),
            BrokerSettings = Settings(("remote.log.upload.interval.ms", "300000")).Values.ToDictionary(_ => 1),
            Directories =
                [new(1, "/d", ErrorCode.None, 100, 50, [new(new("t", 0), 9, 0, new(0, 0, 0, 9, new(0, 16, 0)))])],
        },
        ["not_checked"] = Healthy with { Unread = new Dictionary<string, string> { ["quotas"] = "may not" } },
    };

    public static TheoryData<string> Names => [.. Planted.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void IsFoundByName(string name) =>
        Assert.Equal([name], ClusterChecks.Run(Planted[name]).Select(finding => finding.Name));

    [Fact]
    public void NothingIsFoundWhereAllIsWell() => Assert.Empty(ClusterChecks.Run(Healthy));

    [Theory]
    [InlineData(-1, 2, "Broker 2 runs")]
    [InlineData(1, 2, "Broker 2 runs")]
    [InlineData(-1, 3, "Start the brokers")]
    public void AnOfflineReplicaOfARunningBrokerPointsToItsDisk(int leader, int offline, string advice) =>
        Assert.StartsWith(advice, Assert.Single(ClusterChecks.Run(
            Healthy with { Topics = [Topic(new Partition(0, leader, 0, [1, offline], [1], [offline]))] })).Cure,
            StringComparison.Ordinal);

    [Theory]
    [InlineData(TopicName.ConsumerOffsets)]
    [InlineData(TopicName.TransactionState)]
    [InlineData(TopicName.ShareGroupState)]
    public void AnInternalTopicIsRightAsTheBrokerCreatesIt(string name) =>
        Assert.Empty(ClusterChecks.Run(Internal(name, InternalTopic.Of(name).Configs)));

    [Theory]
    [InlineData("abc", 2)]
    [InlineData("aab", 1)]
    [InlineData("aaa", 2)]
    public void NoRackIsNamedIfItsLossStopsNothingOrItIsTheOnlyOne(string racks, int minInSync) =>
        Assert.Empty(ClusterChecks.Run(InRacks(racks, minInSync)));

    private static ClusterFacts Internal(string name, params (string Name, string Value)[] settings) => Healthy with
    {
        Topics = [Healthy.Topics[0] with { Name = name, IsInternal = true }],
        TopicSettings = Settings(settings).Values.ToDictionary(_ => name),
    };

    /// <summary>One partition on three brokers, each in the rack of its letter.</summary>
    private static ClusterFacts InRacks(string racks, int minInSync) => Healthy with
    {
        Status = new(
            [.. racks.Select((rack, i) => new BrokerStatus(i + 1, "host", 9092, $"{rack}", IsUp: true))], null,
            [new(new TopicPartition("t", 0), 1, [1, 2, 3], [1, 2, 3]) { MinInSync = minInSync }]),
    };

    private static ClusterDescription Cluster(params string[] hosts) =>
        new("id", 1, [.. hosts.Select((host, i) => new Millrace.Admin.Broker(i + 1, host, 9092, null))]);

    private static Topic Topic(Partition partition) => new("t", default(Uuid), false, [partition]);

    private static Dictionary<string, Settings> Settings(params (string Name, string Value)[] values) => new()
    {
        ["t"] = new Settings(values.Select(value =>
            new ConfigValue(value.Name, value.Value, ConfigSource.Topic, false, false, null))),
    };
}
