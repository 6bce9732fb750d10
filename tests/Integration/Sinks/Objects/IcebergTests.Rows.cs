using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Objects.Iceberg;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>
/// Steps about which rows a record reaches, and situations from bug reports about Iceberg's own connector. Each returns
/// the rows of its table. A number is that of a report in databricks/iceberg-kafka-connect, or in apache/iceberg if it
/// has five digits.
/// </summary>
public sealed partial class IcebergTests
{
    private const string Truncate = """{"op":"t","source":{"db":"d"},"after":null}""";

    private static async Task<Dictionary<string, string>> ReachRowsAsync(PrivateSeaweed server) => new()
    {
        ["shared"] = await KeepAnotherTopicsRowsAsync(server),
        ["ids"] = await KeyDocumentsAsync(server),
        ["rekeyed"] = await NoticeAnotherPrimaryKeyAsync(server),
        ["routed"] = await SkipRecordsWithoutATableAsync(server),
        ["parts"] = await ChangeRowsOfAnyPartitionAsync(server),
        ["deep"] = await AddNestedColumnsAsync(server),
        ["once"] = await KeepOneRowOfAKeyAsync(server),
        ["uuids"] = await FillAUuidColumnAsync(server),
    };

    private static async Task<string> KeepAnotherTopicsRowsAsync(PrivateSeaweed server)
    {
        string[] properties = ["iceberg.tables=db.shared", Upserts];
        var first = Sink(server, properties);
        var second = new DirectSink(new IcebergSink(), server.Properties, [.. properties, "name=other", "topics=u"])
        {
            Source = new TopicPartition("u", 0),
        };
        await first.RunAsync(0, Upsert(1, 1));
        await second.RunAsync(0, Upsert(2, 2));
        await first.RunAsync(1, Truncate);
        Assert.Contains("a truncate would empty", Assert.Single(first.Reasons), StringComparison.Ordinal);
        return """[{"id":1,"n":1},{"id":2,"n":2}]""";
    }

    private static async Task<string> KeyDocumentsAsync(PrivateSeaweed server)
    {
        await Sink(server, ["iceberg.tables=db.ids", Upserts, .. AllTypes.Documents]).RunAsync(0,
            Insert(1, 2), Insert(2, 7), Insert(3, 8),
            Keyed("""{"id":"2"}""", """{"after":null,"updateDescription":null,"source":{"db":"d"},"op":"d"}"""));
        var wrong = Sink(server,
            ["iceberg.tables=db.ids", Upserts, "iceberg.tables.default-id-columns=id", .. AllTypes.Documents]);
        await wrong.RunAsync(4, Insert(4, 9));
        Assert.Equal([(4, "id")], wrong.Rejected);
        return """[{"_id":1,"id":2},{"_id":3,"id":8}]""";

        static string Insert(int key, int own) =>
            Keyed($$"""{"id":"{{key}}"}""", AllTypes.Document($$"""{"_id":{{key}},"id":{{own}}}"""));
    }

    private static async Task<string> NoticeAnotherPrimaryKeyAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables=db.rekeyed", Upserts);
        await sink.RunAsync(0, Upsert(1, 1));
        var failure = await Assert.ThrowsAsync<ConnectorException>(
            () => sink.RunAsync(1, Keyed("""{"id":1,"n":2}""", """{"id":1,"n":2}""")));
        Assert.Contains("has the fields id, n", failure.Problem, StringComparison.Ordinal);
        return """[{"id":1,"n":1}]""";
    }

    private static async Task<string> SkipRecordsWithoutATableAsync(PrivateSeaweed server)
    {
        await CreateAsync(server, "routed", "id:int", "to:string");
        string[] properties =
        [
            "iceberg.tables.dynamic-enabled=true", "iceberg.tables.route-field=to",
            "iceberg.tables.auto-create-enabled=false",
        ];
        string[] strays = ["""{"id":1,"to":"db.none"}""", """{"id":2}"""];
        var sink = Sink(server, properties);
        await sink.RunAsync(0, [.. strays, """{"id":3,"to":"db.routed"}"""]);
        Assert.Empty(sink.Rejected);
        Assert.Contains("t-0-0 are left out", Assert.Single(sink.Notices).Text, StringComparison.Ordinal);

        var keeping = Sink(server, [.. properties, "errors.tolerance=all", "errors.deadletterqueue.topic.name=strays"]);
        await keeping.RunAsync(3, strays);
        Assert.Equal([(3, "to"), (4, "to")], keeping.Rejected);

        var keyed = Sink(server, [.. properties, Upserts]);
        await keyed.RunAsync(5,
            Keyed("""{"id":3}""", """{"op":"d","source":{"db":"d"},"before":{"id":3},"after":null}"""));
        Assert.Equal([(5, "to")], keyed.Rejected);
        return """[{"id":3,"to":"db.routed"}]""";
    }

    /// <summary>#181: an update moves its row to another partition. #318: a delete does not name its row's.</summary>
    private static async Task<string> ChangeRowsOfAnyPartitionAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables=db.parts", Upserts, "iceberg.tables.default-partition-by=n");
        await sink.RunAsync(0, Upsert(1, 1), Upsert(2, 1), Upsert(3, 2));
        await sink.RunAsync(3, Upsert(1, 2), Upsert(1, 3), Keyed("""{"id":2}""", ""),
            Keyed("""{"id":3}""", """{"op":"d","source":{"db":"d"},"before":{"id":3,"n":null},"after":null}"""));
        return """[{"id":1,"n":3}]""";
    }

    /// <summary>
    /// #15395, #16212: the record that has the new fields has null for its struct and its map. Its list has two items.
    /// </summary>
    private static async Task<string> AddNestedColumnsAsync(PrivateSeaweed server)
    {
        const string A = """{"field":"a","type":"int32","optional":true}""";
        const string B = """{"field":"b","type":"int32","optional":true}""";
        await Sink(server, "iceberg.tables=db.deep", WithSchemas).RunAsync(0,
            Record(A, "", """{"id":1,"s":{"a":1},"l":[{"a":1}],"m":{"k":{"a":1}},"arm":{}}"""),
            Record($"{A},{B}", B, """{"id":2,"l":[{"b":1},{"b":2}],"arm":{"b":3}}"""));
        return """
            [{"id":1,"s":{"a":1,"b":null},"l":[{"a":1,"b":null}],"m":[["k",{"a":1,"b":null}]],"arm":"{}"},
            {"id":2,"s":null,"l":[{"a":null,"b":1},{"a":null,"b":2}],"m":[],"arm":"{\"b\":3}"}]
            """;

        static string Record(string fields, string arm, string payload) => $$"""
            {"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},
            {"field":"s","optional":true,"type":"struct","fields":[{{fields}}]},
            {"field":"l","type":"array","items":{"type":"struct","fields":[{{fields}}]} },
            {"field":"m","optional":true,"type":"map","keys":{"type":"string"},
            "values":{"type":"struct","fields":[{{fields}}]} },
            {"field":"arm","type":"struct","fields":[{{arm}}]}]},"payload":{{payload}} }
            """;
    }

    /// <summary>
    /// #291, #17455: a key changes twice in one commit, and a crash repeats the records. #133: an upsert of rows with
    /// structs, whose key is not their first column. #348: a key column in mixed case.
    /// </summary>
    private static async Task<string> KeepOneRowOfAKeyAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables=db.once", Upserts, "iceberg.tables.default-id-columns=planId");
        string[] records = [Row(1), Row(2), Row(3), Row(4)];
        await sink.RunAsync(0, records[..2]);
        await using (var crashed = (await sink.OpenAsync()).Task)
            await sink.WriteAsync(crashed, 2, records[2]);
        await sink.RunAsync(0, records);
        return $"[{records[^1]}]";

        static string Row(int n) => $$"""{"s":{"n":{{n}}},"id":{{n}},"planId":7}""";
    }

    /// <summary>#314, #17076: text for a uuid column.</summary>
    private static async Task<string> FillAUuidColumnAsync(PrivateSeaweed server)
    {
        const string Row = """{"id":1,"u":"00112233-4455-6677-8899-aabbccddeeff"}""";
        await CreateAsync(server, "uuids", "id:int", "u:uuid");
        var sink = Sink(server, "iceberg.tables=db.uuids");
        await sink.RunAsync(0, Row, """{"id":2,"u":"none"}""");
        Assert.Equal([(1, "u")], sink.Rejected);

        var keyless = Sink(server, "iceberg.tables=db.uuids", Upserts);
        var failure = await Assert.ThrowsAsync<ConnectorException>(() => keyless.RunAsync(2, Row));
        Assert.Contains("default-id-columns", failure.Remedy, StringComparison.Ordinal);
        return $"[{Row}]";
    }
}
