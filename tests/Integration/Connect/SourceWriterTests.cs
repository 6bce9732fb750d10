using Confluent.Kafka;
using Millrace.Client;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;
using Millrace.Integration.Broker;
using Millrace.Shared;
using KafkaCluster = Millrace.Admin.KafkaCluster;

namespace Millrace.Integration.Connect;

/// <summary>Open Kafka transactions: another connector's beside our position, and our own at a stop.</summary>
public sealed class SourceWriterTests(Servers servers)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task PositionBehindAnOpenTransactionIsFound()
    {
        servers.Require();
        using var other = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = servers.Bootstrap, TransactionalId = "other" }).Build();
        other.InitTransactions(Timeout);
        using (var first = NewSink("behind", _ => { }))
        {
            await first.OpenAsync(_ => { }, Cancellation);
            other.BeginTransaction();
            await other.ProduceAsync("offsets-behind", new Message<string, string> { Key = "k" }, Cancellation);
            await first.Writer.CommitAsync(new LsnPosition(new Lsn(5)).With(SnapshotQueue.Empty), Cancellation);
        }
        var waits = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var second = NewSink("behind", _ => waits.TrySetResult());
        var opening = second.OpenAsync(_ => { }, Cancellation);
        await Task.WhenAny(opening, waits.Task);
        other.CommitTransaction(Timeout);
        Assert.Equal(new Lsn(5), StoredState.Of(await opening).Offset?.Wal.End);
    }

    [Fact]
    public async Task TransactionThatIsOpenAtAStopEnds()
    {
        servers.Require();
        using (var sink = NewSink("left_open", _ => { }))
        {
            await sink.OpenAsync(_ => { }, Cancellation);
            for (var record = 0; record < 300; record++)
                await sink.Writer.WriteAsync(new SourceRecord("left_open", default, new byte[10_000]), Cancellation);
            await Poll.Until(() => End(IsolationLevel.ReadUncommitted) > 0, () => "nothing is sent");
            Assert.Equal(0, End(IsolationLevel.ReadCommitted));
        }
        await Poll.Until(() => End(IsolationLevel.ReadCommitted) > 0, () => "the transaction is still open");
    }

    /// <summary>The broker refuses a producer whose transaction it ended as it refuses one that another has replaced.
    /// </summary>
    [Fact]
    public async Task TransactionThatTookTooLongIsTriedAgain()
    {
        servers.Require();
        var properties = ConnectorUnderTest.Properties(servers.Postgres, "too_long", "too_long");
        properties["transaction.timeout.ms"] = "1000";
        using var sink = NewSink(properties, _ => { });
        var failed = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        await sink.OpenAsync(e => failed.TrySetResult(e), Cancellation);
        await Poll.Often(
            async () =>
            {
                await sink.Writer.WriteAsync(new SourceRecord("too_long", default, new byte[100_000]), Cancellation);
                return failed.Task.IsCompleted;
            },
            () => "the broker lets it go on");
        var error = Assert.IsType<ClusterException>(await failed.Task);
        Assert.Contains("transaction.timeout.ms", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WhoHearsOfAFailureMayDisposeOfTheSink()
    {
        servers.Require();
        var disposed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = NewSink("replaced", _ => { });
        await first.OpenAsync(
            _ =>
            {
                first.Dispose();
                disposed.SetResult();
            },
            Cancellation);
        using var second = NewSink("replaced", _ => { });
        await second.OpenAsync(_ => { }, Cancellation);
        await first.Writer.CompleteAsync(new LsnPosition(new Lsn(5)).With(SnapshotQueue.Empty), Cancellation);
        await disposed.Task.WaitAsync(Timeout, Cancellation);
    }

    [Theory]
    [InlineData("gzip")]
    [InlineData("snappy")]
    [InlineData("lz4")]
    [InlineData("zstd")]
    public async Task BatchesAreCompressedAsTheProducersPropertySays(string codec)
    {
        servers.Require();
        var topic = $"in_{codec}";
        var properties = ConnectorUnderTest.Properties(servers.Postgres, topic, topic);
        properties["producer.override.compression.type"] = codec;
        var value = new byte[100_000];
        using (var sink = NewSink(properties, _ => { }))
        {
            await sink.OpenAsync(_ => { }, Cancellation);
            await sink.Writer.WriteAsync(new SourceRecord(topic, default, value), Cancellation);
            await sink.Writer.CommitAsync(new LsnPosition(new Lsn(5)).With(SnapshotQueue.Empty), Cancellation);
        }
        await CommitMarkers.AwaitAsync(servers.Bootstrap, topic);
        Assert.Equal(value.Length, Assert.Single(Logs.ReadBytes(servers.Bootstrap, topic, 1)[0]).Message.Value.Length);
        using var cluster = new KafkaCluster(servers.Bootstrap);
        var directories = await cluster.LogDirectoriesAsync(Cancellation);
        var log = directories.SelectMany(directory => directory.Replicas).Single(one => one.Partition.Topic == topic);
        Assert.InRange(log.Bytes, 1, value.Length / 10);
    }

    private SourceWriter NewSink(string name, Action<Millrace.Base.Notice> log) =>
        NewSink(ConnectorUnderTest.Properties(servers.Postgres, name, name), log);

    private SourceWriter NewSink(IReadOnlyDictionary<string, string> properties, Action<Millrace.Base.Notice> log)
    {
        var config = PostgresConfig.Of(properties);
        return new SourceWriter(servers.Bootstrap, config, StoredState.Keys(config), (_, _) => { }, log);
    }

    private long End(IsolationLevel isolation)
    {
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig
        {
            BootstrapServers = servers.Bootstrap,
            GroupId = "test",
            IsolationLevel = isolation,
        }).Build();
        return consumer.QueryWatermarkOffsets(new("left_open", 0), Timeout).High;
    }
}
