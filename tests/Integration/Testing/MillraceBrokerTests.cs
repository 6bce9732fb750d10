using Confluent.Kafka;
using Microsoft.Extensions.Time.Testing;
using Millrace.Core.Configs;
using Millrace.Protocol.Messages;
using Millrace.Testing;

namespace Millrace.Integration.Testing;

/// <summary>The broker that users put into their tests, with librdkafka as its client.</summary>
public sealed class MillraceBrokerTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task ManyServeBesideEachOther() =>
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async i =>
        {
            await using var broker = await MillraceBroker.StartAsync();
            await Produce(broker, $"{i}");
            Assert.Equal([$"{i}"], Consume(broker, 1));
        }));

    [Fact]
    public async Task AResetForgetsEverythingAndClientsGoOn()
    {
        await using var broker = await MillraceBroker.StartAsync();
        using var producer = Producer(broker);
        await Send(producer, "before");
        Assert.Equal(["before"], Consume(broker, 1));
        broker.Every(ApiKey.Produce).FailsWith(ErrorCode.TopicAuthorizationFailed);

        await broker.ResetAsync();

        await Send(producer, "after");
        Assert.Equal(["after"], Consume(broker, 1));
    }

    [Fact]
    public async Task ARestartKeepsEverything()
    {
        await using var broker = await MillraceBroker.StartAsync();
        using var producer = Producer(broker);
        await Send(producer, "before");
        await broker.RestartAsync();
        await Send(producer, "after");
        Assert.Equal(["before", "after"], Consume(broker, 2));
    }

    [Fact]
    public async Task RequestsFailAsOftenAsIsSaid()
    {
        await using var broker = await MillraceBroker.StartAsync();
        using var producer = Producer(broker);
        var passing = broker.Next(ApiKey.Produce, times: 2).FailsWith(ErrorCode.NotEnoughReplicas);
        await Send(producer, "tried three times");
        await passing.Happened.WaitAsync(WaitTimeout, TestContext.Current.CancellationToken);

        using (broker.Every(ApiKey.Produce).FailsWith(Protocol.ErrorCode.TopicAuthorizationFailed))
        {
            var refused = await Assert.ThrowsAsync<ProduceException<string, string>>(() => Send(producer, "refused"));
            Assert.Equal(ErrorCode.TopicAuthorizationFailed, refused.Error.Code);
        }

        await Produce(broker, "allowed");
        Assert.Equal(["tried three times", "allowed"], Consume(broker, 2));
    }

    /// <summary>The record is stored and the client does not know: an idempotent producer does not repeat it.</summary>
    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task ALostAnswerMakesDuplicates(bool isIdempotent, int copies)
    {
        await using var broker = await MillraceBroker.StartAsync();
        using var producer = Producer(broker, isIdempotent);
        await Send(producer, "first");
        broker.Next(ApiKey.Produce).LosesItsAnswer();
        await Send(producer, "once?");
        await Send(producer, "last");
        Assert.Equal(["first", .. Enumerable.Repeat("once?", copies), "last"], Consume(broker, copies + 2));
    }

    [Fact]
    public async Task ALostConnectionIsMadeAgain()
    {
        await using var broker = await MillraceBroker.StartAsync();
        using var producer = Producer(broker);
        var lost = broker.Next(ApiKey.Produce).LosesItsConnection();
        await Send(producer, "arrives");
        Assert.True(lost.Happened.IsCompletedSuccessfully);
        Assert.Equal(["arrives"], Consume(broker, 1));
    }

    [Fact]
    public async Task ClientsFindANewLeader()
    {
        await using var broker = await MillraceBroker.StartAsync();
        using var producer = Producer(broker);
        await Send(producer, "old leader");
        using var consumer = Consumer(broker);
        Assert.Equal("old leader", Next(consumer));
        await broker.ChangeLeaderAsync("orders");
        await Send(producer, "new leader");
        Assert.Equal("new leader", Next(consumer));
        await Assert.ThrowsAsync<InvalidOperationException>(() => broker.ChangeLeaderAsync("orders", partition: 7));
    }

    /// <summary>With a clock that stands still an answer that takes an hour comes when the test says so.</summary>
    [Fact]
    public async Task TimeIsTheTests()
    {
        var time = new FakeTimeProvider(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
        await using var broker = await MillraceBroker.StartAsync(new()
        {
            Time = time,
            Settings = { ["log.message.timestamp.type"] = "LogAppendTime" },
        });
        using var producer = Producer(broker);
        await Send(producer, "at once");
        var late = broker.Next(ApiKey.Produce).Takes(TimeSpan.FromHours(1));
        var sent = Send(producer, "late");
        await late.Happened.WaitAsync(WaitTimeout, TestContext.Current.CancellationToken);
        Assert.False(sent.IsCompleted);
        time.Advance(TimeSpan.FromHours(1));
        await sent;

        var last = await producer.ProduceAsync(
            "orders", new() { Value = "last" }, TestContext.Current.CancellationToken);
        Assert.Equal(time.GetUtcNow().UtcDateTime, last.Timestamp.UtcDateTime);
    }

    [Fact]
    public async Task WhatCannotBeIsSaid()
    {
        await using var broker = await MillraceBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        var twice = await Assert.ThrowsAsync<InvalidOperationException>(() => broker.CreateTopicAsync("orders"));
        Assert.Equal("Cannot create topic orders: TopicAlreadyExists.", twice.Message);
        Assert.Throws<ArgumentException>(() => broker.Next(ApiKey.Produce).FailsWith(ErrorCode.Local_TimedOut));
        Assert.Throws<NotSupportedException>(
            () => broker.Next(ApiKey.DescribeCluster).FailsWith(ErrorCode.NotController));
        var unknown = await Assert.ThrowsAsync<InvalidConfigException>(
            () => MillraceBroker.StartAsync(new() { Settings = { ["num.partition"] = "3" } }));
        Assert.Contains("num.partitions", unknown.Message);
    }

    private static IProducer<string, string> Producer(MillraceBroker broker, bool isIdempotent = true) =>
        new ProducerBuilder<string, string>(new ProducerConfig
        {
            BootstrapServers = broker.BootstrapServers,
            EnableIdempotence = isIdempotent,
            LingerMs = 0,
            RetryBackoffMs = 1,
            ReconnectBackoffMs = 1,
        }).SetLogHandler((_, _) => { }).Build();

    private static async Task Produce(MillraceBroker broker, string value)
    {
        using var producer = Producer(broker);
        await Send(producer, value);
    }

    private static Task Send(IProducer<string, string> producer, string value) =>
        producer.ProduceAsync("orders", new() { Value = value }, TestContext.Current.CancellationToken)
            .WaitAsync(WaitTimeout, TestContext.Current.CancellationToken);

    private static IConsumer<string, string> Consumer(MillraceBroker broker)
    {
        var consumer = new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = broker.BootstrapServers,
            GroupId = "billing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
        }).SetLogHandler((_, _) => { }).Build();
        consumer.Subscribe("orders");
        return consumer;
    }

    private static string? Next(IConsumer<string, string> consumer) => consumer.Consume(WaitTimeout)?.Message.Value;

    /// <summary>So many records through a consumer group, and that there is none behind them.</summary>
    private static List<string?> Consume(MillraceBroker broker, int count)
    {
        using var consumer = Consumer(broker);
        List<string?> values = [.. Enumerable.Range(0, count).Select(_ => Next(consumer))];
        var end = consumer.QueryWatermarkOffsets(new TopicPartition("orders", 0), WaitTimeout).High;
        Assert.Equal(count, end.Value);
        consumer.Close();
        return values;
    }
}
