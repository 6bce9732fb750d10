using System.Collections.Concurrent;
using Millrace.Admin;
using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Testing;

namespace Millrace.Integration.Client;

/// <summary>How a source connector finds and creates its topics in a cluster that restricts it.</summary>
public sealed class ConnectorTopicTests : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Dictionary<string, string> _properties = new()
    {
        ["name"] = "c",
        ["topic.prefix"] = "p",
        ["database.hostname"] = "unused",
        ["database.user"] = "unused",
        ["database.dbname"] = "unused",
        ["offset.storage.topic"] = "offsets",
    };

    private MillraceBroker _broker = null!;
    private KafkaCluster _cluster = null!;
    private ulong _position;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TopicsThatExistNeedNoRightToCreate()
    {
        await StartAsync();
        await WriteAsync("t");
        _broker.Every(ApiKey.CreateTopics).FailsWith(ErrorCode.TopicAuthorizationFailed);
        Assert.Equal(new Lsn(1), await WriteAsync("t"));
        Assert.Contains("topic other cannot be created", await FailureAsync("other"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task APolicyAgainstLargeRecordsOnlyLowersTheLimit()
    {
        await StartAsync(("message.max.bytes", "777777"));
        _broker.Next(ApiKey.CreateTopics).FailsWith(ErrorCode.PolicyViolation);
        await WriteAsync("t");
        Assert.Contains("more than 777777 bytes", Assert.Single(_log), StringComparison.Ordinal);
    }

    [Fact]
    public async Task WithoutCreationByTheConnectorTheBrokerMayCreate()
    {
        await StartAsync();
        _properties["topic.creation.enable"] = "false";
        await WriteAsync("t");
        Assert.Single((await _cluster.Topics.DescribeAsync("t", Cancellation)).Partitions);
    }

    [Fact]
    public async Task AMissingTopicIsNamed()
    {
        await StartAsync(("auto.create.topics.enable", "false"));
        (_properties["topic.creation.enable"], _properties["default.api.timeout.ms"]) = ("false", "1000");
        Assert.Equal("topic t does not exist; create it, or set topic.creation.enable=true", await FailureAsync("t"));
    }

    [Theory]
    [InlineData("delete", "60000", true)]
    [InlineData("compact,delete", "60000", true)]
    [InlineData("delete", "-1", false)]
    public async Task AnOffsetsTopicThatExpiresIsRefused(string policy, string retentionMs, bool isRefused)
    {
        await StartAsync();
        var configs = new Dictionary<string, string> { ["cleanup.policy"] = policy, ["retention.ms"] = retentionMs };
        await _cluster.Topics.CreateAsync(new NewTopic("offsets") { Configs = configs }, cancellation: Cancellation);
        if (isRefused)
            Assert.EndsWith("set cleanup.policy=compact on topic offsets", await FailureAsync("t"));
        else
            await WriteAsync("t");
    }

    [Fact]
    public async Task ThePositionIsFoundAfterItsTopicGetsMorePartitions()
    {
        await StartAsync();
        await WriteAsync("t");
        foreach (var partitions in new[] { 3, 7, 8 })
        {
            await _cluster.Topics.AddPartitionsAsync("offsets", partitions, Cancellation);
            Assert.Equal(new Lsn(_position), await WriteAsync("t"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _cluster.Dispose();
        await _broker.DisposeAsync();
    }

    private async Task StartAsync(params (string, string)[] settings)
    {
        _broker = await MillraceBroker.StartAsync(new() { Settings = settings.ToDictionary(), Log = _ => { } });
        _cluster = new KafkaCluster(_broker.BootstrapServers);
    }

    private async Task<string> FailureAsync(string topic) => KafkaErrors.Translate(
        await Assert.ThrowsAsync<ClusterException>(() => WriteAsync(topic)), PostgresConfig.Of(_properties)).Message;

    /// <summary>Starts, commits one record with the next position, and returns the position that it found.</summary>
    private async Task<Lsn?> WriteAsync(string topic)
    {
        var config = PostgresConfig.Of(_properties);
        using var output = new SourceWriter(
            _broker.BootstrapServers, config, StoredState.Keys(config), (_, _) => { }, line => _log.Enqueue(line.Text));
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var stored = StoredState.Of(await output.OpenAsync(failed.SetException, Cancellation));
        await output.Writer.WriteAsync(new SourceRecord(topic, default, new byte[1]), Cancellation);
        await await Task.WhenAny(failed.Task,
            output.Writer.CommitAsync(new LsnPosition(new Lsn(++_position)).With(SnapshotQueue.Empty), Cancellation));
        return stored.Offset?.Wal.End;
    }
}
