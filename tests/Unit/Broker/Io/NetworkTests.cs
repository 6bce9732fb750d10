using System.Net;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Net;
using Millrace.Configuration;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Broker.Io;

/// <summary>Listeners, connection limits and the order of requests, on a broker with real sockets.</summary>
public sealed class NetworkTests : IDisposable
{
    private static readonly string[] TwoListeners =
    [
        "listeners=internal://127.0.0.1:0,External://127.0.0.1:0", "inter.broker.listener.name=INTERNAL",
        "listener.security.protocol.map=INTERNAL:PLAINTEXT,external:plaintext",
        "advertised.listeners=EXTERNAL://localhost:29092,INTERNAL://kafka.invalid:9092",
    ];

    private static readonly CreateTopicsRequest CreateOrders = new()
    {
        TimeoutMs = 20_000,
        Topics = { new() { Name = "orders", NumPartitions = 1, ReplicationFactor = 1 } },
    };

    private static readonly ListOffsetsRequest EndOfOrders = new()
    {
        ReplicaId = -1,
        Topics = { new() { Name = "orders", Partitions = { new() { Timestamp = -1 } } } },
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("millrace-network-").FullName;
    private readonly List<NodeClient> _clients = [];
    private readonly List<string> _log = [];
    private Node? _node;

    private Node Node => _node!;

    public void Dispose()
    {
        _clients.ForEach(client => client.Dispose());
        _node?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public void A_request_sees_the_effect_of_those_before_it()
    {
        Start();
        var client = Connect();
        var metadata = new MetadataRequest { Topics = [new() { Name = "orders" }], AllowAutoTopicCreation = false };
        client.Send((ApiKey.CreateTopics, 2, CreateOrders), (ApiKey.Metadata, 4, metadata));
        client.Receive<CreateTopicsResponse>(2);
        Assert.Equal(ErrorCode.None, client.Receive<MetadataResponse>(4).Topics[0].ErrorCode);

        for (var end = 3; end <= 15; end += 3)
        {
            client.Send(
                Produce(), Produce(), (ApiKey.ListOffsets, 1, EndOfOrders), Produce(), Fetch(maxWaitMs: 0));
            client.Receive<ProduceResponse>(3);
            client.Receive<ProduceResponse>(3);
            Assert.Equal(end - 1, client.Receive<ListOffsetsResponse>(1).Topics[0].Partitions[0].Offset);
            client.Receive<ProduceResponse>(3);
            Assert.Equal(end, client.Receive<FetchResponse>(4).Responses[0].Partitions[0].HighWatermark);
        }
    }

    [Fact]
    public void A_queued_request_is_handled_after_its_client_has_closed()
    {
        Start();
        var (client, reader) = (Connect(), Connect());
        client.Send((ApiKey.CreateTopics, 2, CreateOrders), Produce(acks: 0));
        client.Dispose();

        Await(() => reader.Call<ListOffsetsResponse>(ApiKey.ListOffsets, 1, EndOfOrders).Topics[0].Partitions[0]
            .Offset == 1);
    }

    [Fact]
    public void An_endless_fetch_ends_with_its_client_although_reads_are_paused()
    {
        Start();
        var client = Connect();
        client.Call<CreateTopicsResponse>(ApiKey.CreateTopics, 2, CreateOrders);
        client.Send(Fetch(int.MaxValue), (ApiKey.ListOffsets, 1, EndOfOrders));
        client.Dispose();

        Await(() => Metric("millrace_connections") == 0);
    }

    [Fact]
    public void Each_listener_has_its_own_advertised_address()
    {
        Start(TwoListeners);

        Assert.Equal("kafka.invalid:9092", Connect(0).Advertised());
        Assert.Equal("localhost:29092", Connect(1).Advertised());
        var coordinator = Connect(1).Call<FindCoordinatorResponse>(
            ApiKey.FindCoordinator, 0, new FindCoordinatorRequest { Key = "g" });
        Assert.Equal(("localhost", 29092), (coordinator.Host, coordinator.Port));
        Assert.Equal($"{Node.InProcessAddress}", Connect(Node.InProcessAddress).Advertised());
    }

    [Theory]
    [InlineData("PLAINTEXT://:0")]
    [InlineData("[::]:0")]
    public void A_wildcard_address_serves_both_families(string listener)
    {
        Assert.SkipUnless(
            File.Exists("/proc/net/if_inet6") && File.ReadAllText("/proc/net/if_inet6").Length > 0, "No IPv6 here.");
        Start($"listeners={listener}");
        var port = Node.Address.Port;

        Assert.Equal($"127.0.0.1:{port}", Connect(new IPEndPoint(IPAddress.Loopback, port)).Advertised());
        Assert.Equal($"::1:{port}", Connect(new IPEndPoint(IPAddress.IPv6Loopback, port)).Advertised());
    }

    [Fact]
    public void Silent_connections_expire_and_a_waiting_one_does_not()
    {
        Start("connections.max.idle.ms=1000");
        var (own, waiting) = (Connect(Node.InProcessAddress), Connect());
        own.Call<CreateTopicsResponse>(ApiKey.CreateTopics, 2, CreateOrders);
        waiting.Send(Fetch(int.MaxValue));
        var (mute, midFrame, answered) = (Connect(), Connect(), Connect());
        midFrame.Socket.Send([0, 0, 0, 100, 0]);
        answered.Advertised();

        Assert.All([mute, midFrame, answered], client => client.AssertClosed());
        Assert.Equal(3, Metric("millrace_connections_expired_total"));
        own.Send(Produce());
        Assert.Equal(1, waiting.Receive<FetchResponse>(4).Responses[0].Partitions[0].HighWatermark);
    }

    [Fact]
    public void An_address_at_its_limit_is_refused_and_logged_once()
    {
        Start("max.connections.per.ip=1", "max.connections.per.ip.overrides=127.0.0.2:2");
        Connect().Advertised();
        Connect().AssertClosed();
        Connect().AssertClosed();
        Connect(Node.InProcessAddress).Advertised();
        Connect(Node.Address, "127.0.0.2").Advertised();
        Connect(Node.Address, "127.0.0.2").Advertised();
        Connect(Node.Address, "127.0.0.2").AssertClosed();

        Assert.Equal(3, Metric("millrace_connections_refused_total"));
        Assert.Single(_log, line => line.StartsWith("Refused a connection from 127.0.0.1", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("max.connections")]
    [InlineData("listener.name.plaintext.max.connections")]
    public void A_connection_beyond_the_limit_waits_for_a_slot_or_a_higher_limit(string limit)
    {
        Start($"{limit}=1");
        var (first, second, third) = (Connect(), Connect(), Connect());
        Await(() => Metric("millrace_connections_blocked_seconds_total") > 0);
        Assert.Equal(1, Metric("millrace_connections_accepted_total"));

        first.Dispose();
        second.Advertised();
        Assert.Equal(2, Metric("millrace_connections_accepted_total"));
        Set(Connect(Node.InProcessAddress), limit, "2");
        third.Advertised();
    }

    [Fact]
    public void The_inter_broker_listener_replaces_the_least_recently_used_connection()
    {
        Start([.. TwoListeners, "max.connections=2"]);
        var (used, unused) = (Connect(1), Connect(1));
        unused.Advertised();
        used.Advertised();

        Connect(0).Advertised();

        unused.AssertClosed();
        used.Advertised();
    }

    [Fact]
    public void Connections_beyond_the_creation_rate_wait()
    {
        Start("max.connection.creation.rate=2");

        Assert.All([Connect(), Connect(), Connect(), Connect(), Connect()], client => client.Advertised());
        Assert.True(Metric("millrace_connections_blocked_seconds_total") > 0);
    }

    [Theory]
    [InlineData(71, true)] // EPROTO
    [InlineData(100, true)] // ENETDOWN
    [InlineData(113, true)] // EHOSTUNREACH
    [InlineData(24, false)] // EMFILE
    public void Network_errors_of_accept_concern_one_connection(int errno, bool expected) =>
        Assert.Equal(expected, ListeningSocket.IsConnectionError(errno));

    private static void Set(NodeClient client, string name, string value)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            {
                new() { ResourceType = 4, ResourceName = "1", Configs = { new() { Name = name, Value = value } } },
            },
        };
        var response = client.Call<IncrementalAlterConfigsResponse>(ApiKey.IncrementalAlterConfigs, 0, request);
        Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
    }

    private static (ApiKey, short, IMessage) Produce(short acks = -1)
    {
        using var batch = new RecordBatchBuilder();
        batch.Append(1, [1], [2]);
        var partition = new ProduceRequest.PartitionProduceData { Records = new RecordData(batch.Build().ToArray()) };
        var topic = new ProduceRequest.TopicProduceData { Name = "orders", PartitionData = { partition } };
        return (ApiKey.Produce, 3, new ProduceRequest { Acks = acks, TimeoutMs = 20_000, TopicData = { topic } });
    }

    private static (ApiKey, short, IMessage) Fetch(int maxWaitMs) => (ApiKey.Fetch, 4, new FetchRequest
    {
        MaxWaitMs = maxWaitMs,
        MinBytes = 1,
        MaxBytes = 1000,
        Topics = { new() { Topic = "orders", Partitions = { new() { PartitionMaxBytes = 1000 } } } },
    });

    private static void Await(Func<bool> condition) => Assert.True(SpinWait.SpinUntil(condition, NodeClient.TimeoutMs));

    private void Start(params string[] settings)
    {
        string[] all = ["listeners=127.0.0.1:0", "offsets.topic.num.partitions=1", .. settings];
        var server = ServerSettings.Of(
            all.Select(setting => setting.Split('=', 2)).Select(pair => new GivenValue(pair[0], pair[1], "--set")), []);
        _node = Node.Start(_folder, server.Listeners, server.Broker, notice => _log.Add(notice.Text));
    }

    private NodeClient Connect(int listener = 0) => Connect(Node.Listeners[listener].Address);

    private NodeClient Connect(IPEndPoint address, string? from = null)
    {
        _clients.Add(new NodeClient(address, from));
        return _clients[^1];
    }

    private double Metric(string name) =>
        Node.ReadMetrics().Single(family => family.Metric.Name == name).Samples.Single().Value;
}
