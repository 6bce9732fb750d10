using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;

namespace Millrace.Integration.Sinks;

/// <summary>Rows whose keys are topic, partition and offset, which a topic that is created again repeats.</summary>
public sealed class OffsetKeyTests(Servers servers)
{
    [Fact]
    public async Task AResetOverwritesNoRowOfAFormerTopic()
    {
        servers.Require();
        var database = "keys" + Guid.NewGuid().ToString("N")[..8];
        await servers.Postgres.CreateDatabaseAsync(database);
        await using var target = new PostgresTarget(servers.Postgres, Delivery.AppendOnly, database, owns: false);
        await RunAsync(target, ("insert.mode", "upsert"), ("pk.mode", "kafka"));
    }

    [Fact(Explicit = true)]
    public async Task AResetOverwritesNoDocumentOfAFormerTopic()
    {
        servers.Require();
        await using var target = await StoreTarget.StartAsync(new MongoTarget());
        await RunAsync(target, ("change.data.capture.handler", ""),
            ("document.id.strategy", "com.mongodb.kafka.connect.sink.processor.id.strategy.KafkaMetaDataStrategy"),
            ("transforms", "unwrap"), ("transforms.unwrap.type", "io.debezium.transforms.ExtractNewRecordState"));
    }

    private async Task RunAsync(SinkTarget target, params (string Key, string Value)[] properties)
    {
        await using var scene = new SinkScene(servers.Bootstrap, target);
        var topic = await scene.CreateTopicAsync("log", partitions: 1);
        topic.Upsert(topic.NewRow("former", null, null));
        await scene.StartAsync(properties);
        await scene.CaughtUpAsync("the former topic");
        await scene.StopAsync();
        await scene.ReplaceTopicAsync(topic);
        topic.Upsert(topic.NewRow("later", null, null));
        await topic.FlushAsync();

        await scene.ResetOffsetsAsync();
        await scene.SendAsync(HttpMethod.Put, "/resume");
        await scene.FailureAsync("would get the same keys");
        Assert.Equal("former", Assert.Single(await target.ReadAsync(topic.Name)).Fields["id"]);

        await scene.RaiseEpochAsync();
        await scene.CaughtUpAsync("a higher epoch");
        Assert.Equal("later", Assert.Single(await target.ReadAsync(topic.Name)).Fields["id"]);
    }
}
