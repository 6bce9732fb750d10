using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Broker.Io.Disk;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Integration.Connect;
using Millrace.Protocol.Records;
using Millrace.Shared;
using Offset = Millrace.Core.Model.Offset;
using Uuid = Millrace.Protocol.Wire.Uuid;

namespace Millrace.Integration.Kafka;

/// <summary>Apache Kafka opens logs that a kill has left in the middle of a segment roll.</summary>
public sealed class RollsOnKafkaTests
{
    private const int Flushed = 9;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly Instant Start = new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    /// <summary>A segment holds <see cref="Flushed"/> records.</summary>
    private static readonly LogSettings Settings = new() { SegmentBytes = 95_000 };

    [Fact(Explicit = true)]
    public async Task KafkaFindsEveryRecordByItsTimestamp()
    {
        Peers.Program("kafka-broker");
        await using var server = await MillraceServer.Start();
        var config = new AdminClientConfig { BootstrapServers = server.Bootstrap };
        using (var admin = new AdminClientBuilder(config).Build())
            await admin.CreateTopicsAsync([new TopicSpecification { Name = "orders", NumPartitions = 3 }]);
        var topicId = await TopicIdAsync(server);
        Assert.Equal(0, await server.Terminate());
        File.Delete(Path.Combine(server.Data, ".kafka_cleanshutdown"));
        var disk = new FileDisk(server.Data);
        WriteUntilKilled(disk, topicId, partition: 0, hasCheckpoint: true, rolls: false);
        WriteUntilKilled(disk, topicId, partition: 1, hasCheckpoint: true, rolls: true);
        WriteUntilKilled(disk, topicId, partition: 2, hasCheckpoint: false, rolls: true);
        Assert.True(disk.Exists($"orders-0/{PartitionLog.SpareFile}"));

        await using var kafka = await PeerKafka.StartOnAsync(logs => BackToKafkaTests.Copy(server.Data, logs));

        using var consumer = new ConsumerBuilder<Ignore, Ignore>(
            new ConsumerConfig { BootstrapServers = kafka.Bootstrap, GroupId = "readers" }).Build();
        for (var partition = 0; partition < 3; partition++)
        {
            for (var offset = 0; offset < Flushed; offset++)
            {
                var time = new Timestamp(Start.Milliseconds + offset, Confluent.Kafka.TimestampType.CreateTime);
                var found = consumer.OffsetsForTimes([new("orders", partition, time)], WaitTimeout)[0];
                Assert.Equal((partition, offset), (partition, (int)found.Offset.Value));
            }
        }
    }

    private static async Task<Uuid> TopicIdAsync(MillraceServer server)
    {
        using var router = new RequestRouter(new ClientSettings(server.Bootstrap));
        return (await router.MetadataAsync(["orders"], TestContext.Current.CancellationToken)).Topics[0].TopicId;
    }

    /// <summary>The recovery point is the first segment's end, so Kafka skips that segment after a roll.</summary>
    private static void WriteUntilKilled(FileDisk disk, Uuid topicId, int partition, bool hasCheckpoint, bool rolls)
    {
        var opening = new LogOpening(CleanlyClosed: true, Offset.Zero, Offset.Zero);
        var log = PartitionLog.Open(disk, new("orders", partition), Settings, Start, opening);
        log.AssignTopicId(topicId); // Kafka sets a folder without it aside as stray.
        for (var i = 0; i < Flushed; i++)
        {
            Append(log);
            if (hasCheckpoint && i == 3)
                log.WriteCheckpoint(log.BeginCheckpoint()!);
        }

        log.Flush();
        var checkpoints = new LogCheckpoints(disk);
        checkpoints.NoteRecoveryPoint(log.Partition, log.LogEndOffset);
        checkpoints.Write();
        log.PrepareRoll();
        if (rolls)
            Append(log);
        Assert.Equal(rolls ? Flushed : 0, log.Segments[^1].BaseOffset.Value);
        foreach (var segment in log.Segments)
            segment.Close();
    }

    private static void Append(PartitionLog log)
    {
        using var batch = new RecordBatchBuilder();
        batch.Append(Start.Milliseconds + log.LogEndOffset.Value, [], new byte[10_000]);
        log.Append(batch.Build(), LeaderEpoch.Zero, Start, AppendOrigin.Client);
    }
}
