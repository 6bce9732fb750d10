using System.Text;
using Millrace.Client.Consuming;
using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Protocol;
using Millrace.Protocol.Records;

namespace Millrace.Unit.Connect.Sinks;

public sealed class CommitOrderTests
{
    [Fact]
    public void ARepeatedEndRecordIsNoSecondTransaction()
    {
        var order = new CommitOrder("db.transaction", _ => true, Pipeline(withSchemas: false));
        Receive(order, "db.s.t", [Event("a"), Event("b")]);
        Receive(order, "db.transaction", [End("a"), End("a"), End("b")]);

        Assert.Equal(["db.s.t 1", "db.transaction 1", "db.s.t 2", "db.transaction 3"],
            Items(order).Select(item => $"{item.Partition.Topic} {item.To}"));

        static string Event(string id) => $$"""
            {"after":{"n":1},"source":{},"transaction":{"id":"{{id}}","total_order":1,"data_collection_order":1},
             "op":"c"}
            """;

        static string End(string id) =>
            $$"""{"status":"END","id":"{{id}}","data_collections":[{"data_collection":"s.t","event_count":1}]}""";
    }

    [Fact]
    public void WaitingRecordsStayCompressedAndThenShareTheirSchema()
    {
        var schema = $$"""{"type":"struct","doc":"{{new string('x', 3000)}}","fields":[""" + """
            {"type":"int32","field":"n"}]}
            """;
        var values = Enumerable.Range(0, 1000)
            .Select(n => $$$"""{"schema":{{{schema}}},"payload":{"n":{{{n}}}}}""").ToArray();
        var order = new CommitOrder("db.transaction", _ => true, Pipeline(withSchemas: true));

        var lane = Receive(order, "db.s.t", values);
        Assert.InRange(lane.Bytes, 1, values.Sum(value => value.Length) / 20);
        var records = Items(order).Select(item => item.Record!).ToList();

        Assert.Equal(Enumerable.Range(0, 1000), records.Select(record => (int)record.Row!["n"].AsInt64));
        Assert.Equal(values, records.Select(record => Encoding.UTF8.GetString(record.Raw.Value!)));
        Assert.Equal("""{"n":999}}""".Length, records[^1].Raw.OwnLength);
        Assert.Equal((0, 1000), (lane.Bytes, lane.Position));
    }

    private static SinkPipeline Pipeline(bool withSchemas) => new(SinkSetupTests.Validate(
        new JdbcSink(JdbcFlavor.Debezium),
        $"{SinkSetupTests.Jdbc} value.converter.schemas.enable={(withSchemas ? "true" : "false")}"), _ => { });

    private static IEnumerable<SinkItem> Items(CommitOrder order)
    {
        while (order.Next() is { } item)
            yield return item;
    }

    private static TransactionLane Receive(CommitOrder order, string topic, string[] values)
    {
        var batches = new List<byte>();
        foreach (var some in values.Index().Chunk(100))
        {
            using var batch = new RecordBatchBuilder { Compression = CompressionType.Lz4, BaseOffset = some[0].Index };
            foreach (var (_, value) in some)
                batch.AppendNullable(0, null, Encoding.UTF8.GetBytes(value));
            batches.AddRange(batch.Build());
        }
        var lane = new TransactionLane(new(topic, 0), 0, 0);
        var data = new FetchedData(0, new OffsetRange(0, null), ErrorCode.None, batches.ToArray(), []);
        order.Add(lane);
        order.Receive(lane, data, values.Length);
        return lane;
    }
}
