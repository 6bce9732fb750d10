using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Objects.Iceberg;
using Millrace.Connect.Sinks;

namespace Millrace.Integration.Sinks.Objects;

public sealed partial class IcebergTests
{
    private const string Toast = ContractRow.Unavailable;
    private const string Upserts = "iceberg.tables.upsert-mode-enabled=true";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>One test, so that SeaweedFS and Python start once.</summary>
    [Fact]
    public async Task PyIcebergReadsAppendsAndUpserts()
    {
        await using var server = await PrivateSeaweed.StartAsync();
        await AppendAsync(server);
        await UpsertAsync(server);
        await RouteAsync(server);
        await MaintainAsync(server);
        await NameRetentionAsync(server);
        var expected = (await ChangeSchemasAsync(server)).Concat(await ReachRowsAsync(server)).ToDictionary();
        var tables = await server.PythonAsync("""
            def rows(name, filter='true'):
                return sorted(catalog.load_table(name).scan(filter).to_arrow().to_pylist(), key=lambda row: row['id'])
            show([rows('db.types'), rows('db.keyed'), rows('db.keyed', "id = 'b'"),
                rows('db.types', "local >= '2023-11-14T22:00:00' and day = '1969-12-31' and big = 9007199254740993"),
                rows('db.nested'), rows('db.a'), rows('db.b'), rows('db.wide')])
            show(rows('db.' + name) for name in sys.argv[1:])

            """ + ReadMaintained, [.. expected.Keys]);

        AllTypes.AreIn(tables[0].AsArray()!, """[["k",7]]""");
        Assert.Equal("""[{"id":"b","body":"long","n":4},{"id":"c","body":"new","n":5}]""", tables[1].ToJsonString());
        Assert.Equal("""[{"id":"b","body":"long","n":4}]""", tables[2].ToJsonString());
        Assert.Equal([1], Ids(tables[3]));
        Assert.Equal("""[{"id":1,"tags":["x",null],"n":2}]""", tables[4].ToJsonString());
        Assert.Equal([1, 4], Ids(tables[5]));
        Assert.Equal([2], Ids(tables[6]));
        Assert.Equal("""[{"id":1,"name":"anna"}]""", tables[7].ToJsonString());
        Assert.Multiple(
            () => Assert.All(expected.Values.Index(), table =>
                Assert.Equal(JsonNode.Parse(table.Item)!.ToJsonString(), tables[8 + table.Index].ToJsonString())),
            () => AssertMaintained(tables[^1]));

        static IEnumerable<int> Ids(JsonNode rows) => rows.AsArray().Select(row => (int)row!["id"]!);
    }

    [Theory]
    [InlineData("iceberg.tables=orders")]
    [InlineData("iceberg.tables=db./../x")]
    [InlineData("iceberg.catalog.type=hive")]
    [InlineData("iceberg.tables.cdc-field=_cdc.op")]
    [InlineData("iceberg.tables.default-partition-by=bucket(id)")]
    [InlineData("iceberg.catalog.header.X=a\r\nb")]
    public void AWrongPropertyIsNamed(string property) => Assert.Equal(property.Split('=')[0],
        Assert.Throws<ConfigException>(() => new DirectSink(new IcebergSink(), [], "connector.class=IcebergSink",
            "iceberg.catalog.uri=http://127.0.0.1:1", "iceberg.tables=db.t", property)).Key);

    private static async Task AppendAsync(PrivateSeaweed server)
    {
        var missing = Sink(server, "iceberg.tables=db.types", "iceberg.tables.auto-create-enabled=false");
        Assert.Equal("table_missing", Assert.Single(await missing.PreflightAsync()).Name);
        var sink = Sink(server, "iceberg.tables=db.types", "value.converter.schemas.enable=true",
            "iceberg.tables.default-partition-by=hour(local),month(day),bucket(big, 1000),truncate(id, 10),yes");
        await sink.RunAsync(0, AllTypes.Records[0]);
        Assert.Empty(await sink.PreflightAsync());

        // The second task reads the first record again, and the earlier task wakes after it.
        await using var earlier = (await sink.OpenAsync()).Task;
        await sink.WriteAsync(earlier, 1, AllTypes.Records[1]);
        await sink.RunAsync(0, AllTypes.Records);
        await Assert.ThrowsAsync<SinkUnavailableException>(() => earlier.FlushAsync(isFinal: true, Cancellation));

        // A topic that was created again has newer records at the old offsets.
        sink.Time += TimeSpan.FromSeconds(1);
        await Assert.ThrowsAsync<ConnectorException>(() => sink.RunAsync(0, AllTypes.Records));
    }

    private static async Task UpsertAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables=db.keyed", Upserts, "iceberg.tables.default-id-columns=id",
            "iceberg.tables.default-partition-by=bucket(id, 4)");
        await sink.RunAsync(0, """{"id":"gone","body":"x"}""");
        await sink.RunAsync(1, Truncate, """{"id":"a","body":"x"}""",
            """{"id":"b","body":"long"}""", """{"id":"c","body":"old"}""");
        await sink.RunAsync(5, "\"a\"\t", $$"""{"id":"b","body":"{{Toast}}","n":3}""",
            $$"""{"id":"b","body":"{{Toast}}","n":4}""", """{"id":"c","body":"new"}""",
            $$"""{"id":"c","body":"{{Toast}}","n":5}""", """{"id":"c","n":"five"}""", """{"n":6}""");
        Assert.Equal([(10, "n"), (11, "id")], sink.Rejected);
        Assert.Empty(sink.Notices);
        await sink.RunAsync(12, $$"""{"id":"d","body":"{{Toast}}"}""");
        Assert.Equal((12, "body"), sink.Rejected[^1]);

        var wide = Sink(server, "iceberg.tables=db.wide", Upserts, "iceberg.tables.default-id-columns=id,name",
            "iceberg.tables.unique-columns=id");
        await wide.RunAsync(0, """{"id":1,"name":"ann"}""", """{"id":2,"name":"bob"}""");
        await wide.RunAsync(2, """{"id":1,"name":"anna"}""", """{"id":2}""" + "\t");

        var nested = Sink(server, "iceberg.tables=db.nested", Upserts);
        await nested.RunAsync(0, """{"id":1}""" + "\t" + """{"id":1,"tags":["x",null],"n":1}""");
        await nested.RunAsync(1, """{"id":1}""" + "\t" + $$"""{"id":1,"tags":["{{Toast}}"],"n":2}""");
    }

    private static async Task RouteAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables.dynamic-enabled=true", "iceberg.tables.route-field=to");
        await sink.RunAsync(0, """{"id":1,"to":"db.a"}""", """{"id":2,"to":"db.B"}""", """{"id":3,"to":"db./../x"}""");
        Assert.Equal([(2, "to")], sink.Rejected);
        await using (var task = (await sink.OpenAsync()).Task)
            await task.SetOffsetsAsync(
                new[] { DirectSink.Partition }.ToDictionary(id => id, _ => (long?)null), Cancellation);
        await Sink(server, "iceberg.tables=db.a,db.b", "iceberg.tables.route-field=to",
            "iceberg.table.db.a.route-regex=a.*", "iceberg.table.db.b.route-regex=b.*")
            .RunAsync(0, """{"id":4,"to":"all"}""");
    }

    private static DirectSink Sink(PrivateSeaweed server, params string[] properties) =>
        new(new IcebergSink(), server.Properties, properties);
}
