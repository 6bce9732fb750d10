using Millrace.Configuration;
using Millrace.Core.Configs;

namespace Millrace.Unit.Configuration;

/// <summary>Kafka's settings decide whether a node runs alone or in a cluster, and where it listens.</summary>
public sealed class QuorumSettingsTests : IDisposable
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private const string Voter = """
        process.roles=broker,controller
        node.id=2
        controller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
        controller.listener.names=CONTROLLER
        listeners=PLAINTEXT://:9092,CONTROLLER://:9093

        """;

    private readonly SettingsFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void TheVariablesOfAComposeFileMakeAVoter()
    {
        var settings = _folder.Server("", variables:
        [
            "KAFKA_NODE_ID=2", "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_BROKER_RACK=b",
            "KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka1:29093,2@kafka2:29093,3@kafka3:29093",
            "KAFKA_LISTENERS=PLAINTEXT_HOST://0.0.0.0:9092,INTERNAL://:19092,CONTROLLER://:29093",
            "KAFKA_ADVERTISED_LISTENERS=INTERNAL://kafka2:19092,PLAINTEXT_HOST://localhost:39092",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
            "KAFKA_INTER_BROKER_LISTENER_NAME=INTERNAL", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
            "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=2", "KAFKA_BROKER_SESSION_TIMEOUT_MS=9000",
        ]);

        var cluster = settings.Cluster!;
        Assert.True(cluster is { IsVoter: true, IsBroker: true, Rack: "b", SessionTimeoutMs: 9000 });
        Assert.Equal("0.0.0.0:29093", $"{cluster.ControllerListener}");
        Assert.Equal(("kafka2", 19092), settings.Listeners.Single(it => it.IsProtected).Advertised);
        Assert.Equal(2, settings.Broker[BrokerConfigs.TransactionStateLogMinIsr]);
        Assert.Empty(settings.Notices);
    }

    [Fact]
    public void OneReplicaOfAnInternalTopicIsAWarning() => Assert.Contains("offline whenever one node is",
        Assert.Single(_folder.Server(Voter + "transaction.state.log.replication.factor=1").Notices), Ordinal);

    [Theory]
    [InlineData("controller", "localhost:9093", true)]
    [InlineData("broker", "kafka1:9093", false)]
    [InlineData("broker,controller", "kafka1:9093,kafka2:9093", true)]
    [InlineData("broker,controller", "kafka1:9093", true)]
    [InlineData("broker,controller", "localhost:19093", true)]
    [InlineData("broker,controller", "kafka4:9093", null)]
    [InlineData("broker,controller", "localhost:9093", null)]
    public void BootstrapServersMakeAMemberUnlessTheyNameOnlyThisBroker(
        string roles, string servers, bool? isController)
    {
        var settings = _folder.Server($"""
            process.roles={roles}
            controller.quorum.bootstrap.servers={servers}
            controller.listener.names=CONTROLLER
            listeners=PLAINTEXT://:9092,CONTROLLER://:9093
            advertised.listeners=PLAINTEXT://kafka4:9092,CONTROLLER://kafka4:9093
            log.dirs=/nowhere/data
            """);

        Assert.Equal(isController, settings.Cluster?.IsController);
        Assert.Equal(isController == true, settings.Cluster?.ControllerListener is not null);
    }

    [Fact]
    public void AVoterOnAllAddressesIsAdvertisedByItsNameAmongTheVoters() =>
        Assert.Equal(("kafka2", 9092), Assert.Single(_folder.Server(Voter).Listeners).Advertised);

    [Theory]
    [InlineData("broker,controller", 1, null)]
    [InlineData("", 2, null)]
    [InlineData("broker", 2, "PLAINTEXT")]
    [InlineData("controller", 1, "")]
    public void OneVoterMakesAClusterOnlyWithSeparateRoles(string roles, int id, string? clientListeners)
    {
        var settings = _folder.Server($"""
            {(roles == "" ? "" : $"process.roles={roles}")}
            node.id={id}
            controller.quorum.voters=1@127.0.0.1:9093
            log.dirs=/nowhere/data
            """);

        Assert.Equal(
            clientListeners, settings.Cluster is null ? null : string.Concat(settings.Listeners.Select(it => it.Name)));
    }

    [Theory]
    [InlineData("3@kafka3:9093", "3@kafka3", "give 3@kafka3 as ID@HOST:PORT")]
    [InlineData("3@kafka3", "1@kafka3", "node 1 appears twice")]
    [InlineData("3@kafka3", "3@kafka1", "two voters have the address kafka1:9093")]
    [InlineData("3@kafka3", "3@0.0.0.0", "other nodes cannot connect to 0.0.0.0")]
    [InlineData("node.id=2", "node.id=2\ncontroller.quorum.bootstrap.servers=1@a:9093", "each controller as HOST:PORT")]
    [InlineData("node.id=2", "node.id=4", "must include node.id=4")]
    [InlineData("node.id=2", "node.id=2\nbroker.session.timeout.ms=400", "must exceed broker.heartbeat.interval")]
    [InlineData("node.id=2", "node.id=2\nlistener.security.protocol.map=CONTROLLER:SSL", "needs a certificate")]
    public void AMembersMistakeIsRefused(string right, string wrong, string message) => Assert.Contains(
        message, _folder.Refusal(() => _folder.Server(Voter.Replace(right, wrong, Ordinal))), Ordinal);

    [Fact]
    public void EverySettingOfKafkaIsKnown() =>
        Assert.DoesNotContain(KafkaConfigs.All.Select(it => it.Name), name => !ServerSettings.IsKnown(name));

    [Theory]
    [InlineData("replica.fetch.max.bytes", "\"1\"")]
    [InlineData("broker.session.timeout.ms", "soon")]
    [InlineData("replica.lag.max.messages", "4000")]
    [InlineData("leader.imbalance.per.broker.percentage", "10")]
    public void ASingleNodeReportsAndDescribesAnyValueOfAClustersSetting(string key, string value)
    {
        var settings = _folder.Server($"{key}={value}");

        Assert.Equal(value, settings.Broker.WithoutEffect[key]);
        Assert.Contains($"{key}: no effect", _folder.Notices(settings), Ordinal);
    }

    [Fact]
    public void ALoopbackAddressAmongRemoteVotersIsReported() => Assert.Contains(
        "other brokers cannot reach localhost",
        _folder.Notices(_folder.Server(Voter + "advertised.listeners=PLAINTEXT://localhost:9092")), Ordinal);
}
