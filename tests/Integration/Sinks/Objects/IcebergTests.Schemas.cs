using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using static Millrace.Integration.Sinks.Objects.AllTypes;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>
/// Steps in which records and tables differ in their columns. Each returns the rows of its table as pyiceberg has them,
/// which reads a null list or map of structs as an empty one if the file has that column.
/// </summary>
public sealed partial class IcebergTests
{
    private const string WithSchemas = "value.converter.schemas.enable=true";
    private const string Fixed = "iceberg.tables.evolve-schema-enabled=false";

    private static async Task<Dictionary<string, string>> ChangeSchemasAsync(PrivateSeaweed server) => new()
    {
        ["widened"] = await WidenAsync(server),
        ["lossy"] = await LoseOnlyWhatIsAllowedAsync(server),
        ["altered"] = await NoticeOtherColumnsAsync(server),
        ["late"] = await KeepRowsOfALateTableAsync(server),
        ["cased"] = await IgnoreCaseAsync(server),
        ["mapped"] = await FollowMappedNamesAsync(server),
        ["remapped"] = await NoticeAnotherMappingAsync(server),
        ["documents"] = await TypeDocumentsAsync(server),
        ["fractions"] = await RetypeAsync(server),
        ["log"] = await NameUnchangedFieldsAsync(server),
        ["moved"] = await FollowAChangedKeyAsync(server),
    };

    private static async Task<string> WidenAsync(PrivateSeaweed server)
    {
        await CreateAsync(server, "widened", "id:int!", "f:float", "must:string!");
        string[] properties =
            ["iceberg.tables=db.widened", WithSchemas, Upserts, "iceberg.tables.default-id-columns=id"];
        var strict = Sink(server, [.. properties, Fixed]);
        await strict.RunAsync(0, Typed("id:int32=1", "must:string=\"a\""), Typed("id:int32=2", "must:string=\"b\""),
            Typed("id:int64=3000000000", "must:string=\"c\""));
        Assert.Contains("int64 does not fit type int: it is out of range. Widen the column",
            Assert.Single(strict.Reasons), StringComparison.Ordinal);

        await Sink(server, properties).RunAsync(3, Typed("id:int32=2", "f:float=0.5", "must:string=\"b\""),
            Typed("id:int64=3000000000", "f:double=0.1", "must:string=\"c\""), Typed("id:int64=1"));
        return """[{"id":1,"f":null,"must":null},{"id":2,"f":0.5,"must":"b"},{"id":3000000000,"f":0.1,"must":"c"}]""";
    }

    private static async Task<string> LoseOnlyWhatIsAllowedAsync(PrivateSeaweed server)
    {
        await CreateAsync(server, "lossy", "id:int", "day:date", "local:timestamp");
        string[] records =
        [
            Typed("id:int32=1", "day:MicroTimestamp=1709401510000000"),
            Typed("id:int32=2", "local:string=\"2024-03-01T01:00:00+09:00\""),
            Typed("id:int32=3", "local:NanoTimestamp=1000001001"), Typed("id:int32=4", "local:int64=1000"),
        ];
        var strict = Sink(server, "iceberg.tables=db.lossy", WithSchemas);
        await strict.RunAsync(0, records);
        await strict.RunAsync(4, Typed("id:Date=1"));
        Assert.Equal([(0, "day"), (1, "local"), (2, "local"), (3, "local"), (4, "id")], strict.Rejected);
        Assert.Contains("timestamp(6) does not fit type date: it would lose its time of day; change the type in the "
            + "target, or add truncation to conversion.losses.allowed", strict.Reasons[0], StringComparison.Ordinal);

        await Sink(server, "iceberg.tables=db.lossy", WithSchemas,
            "conversion.losses.allowed=truncation,time-zone,rounding,guess").RunAsync(5, records);
        return """
            [{"id":1,"day":"2024-03-02","local":null},{"id":2,"day":null,"local":"2024-03-01 01:00:00"},
            {"id":3,"day":null,"local":"1970-01-01 00:00:01.000001"},{"id":4,"day":null,"local":"1970-01-01 00:00:01"}]
            """;
    }

    private static async Task<string> NoticeOtherColumnsAsync(PrivateSeaweed server)
    {
        await CreateAsync(server, "altered", "id:int");
        var sink = Sink(server, "iceberg.tables=db.altered", Fixed);
        await using (var task = (await sink.OpenAsync()).Task)
        {
            await sink.WriteAsync(task, 0, """{"id":1,"note":"a"}""");
            await task.FlushAsync(isFinal: true, Cancellation);
            await AlterAsync(server, "altered", 1, "id:int", "note:string");
            await sink.WriteAsync(task, 1, """{"id":2,"note":"b"}""");
            await task.FlushAsync(isFinal: true, Cancellation);

            // A column that is added while rows are buffered makes the runtime read their records again.
            await sink.WriteAsync(task, 2, """{"id":3,"more":1}""");
            await AlterAsync(server, "altered", 2, "id:int", "note:string", "more:int");
            await Assert.ThrowsAsync<SinkUnavailableException>(() => task.FlushAsync(isFinal: true, Cancellation));
        }
        await sink.RunAsync(2, """{"id":3,"more":1}""");
        Assert.Collection(sink.Findings, first => Assert.Contains("for note", first.Problem, StringComparison.Ordinal),
            second => Assert.Contains("for more", second.Problem, StringComparison.Ordinal));
        return """[{"id":1,"note":null,"more":null},{"id":2,"note":"b","more":null},{"id":3,"note":null,"more":1}]""";
    }

    /// <summary>The table is created after the task's first commit, and loses a column while a row is buffered.
    /// </summary>
    private static async Task<string> KeepRowsOfALateTableAsync(PrivateSeaweed server)
    {
        string[] records = ["""{"id":1,"dropped":"a"}""", """{"id":2}"""];
        var sink = Sink(server, "iceberg.tables=db.late");
        await using (var task = (await sink.OpenAsync()).Task)
        {
            await sink.WriteAsync(task, 0, """{"id":null}""");
            await task.FlushAsync(isFinal: true, Cancellation);
            await sink.WriteAsync(task, 1, records[0]);
            await AlterAsync(server, "late", 1, "id:long");
            await sink.WriteAsync(task, 2, records[1]);
            await Assert.ThrowsAsync<SinkUnavailableException>(() => task.FlushAsync(isFinal: true, Cancellation));
        }
        await Sink(server, "iceberg.tables=db.late", Fixed).RunAsync(1, records);
        return """[{"id":1},{"id":2}]""";
    }

    private static async Task<string> IgnoreCaseAsync(PrivateSeaweed server)
    {
        await CreateAsync(server, "cased", "id:long", "name:string");
        var sink = Sink(server, "iceberg.tables=db.cased", Upserts, "iceberg.tables.schema-case-insensitive=true");
        await sink.RunAsync(0, Keyed("""{"ID":1}""", """{"ID":1,"NAME":"a"}"""), Keyed("""{"ID":2}""", """{"ID":2}"""),
            Keyed("""{"ID":2}""", ""), Keyed("""{"ID":3}""", """{"ID":3,"NAME":"a","name":"b"}"""));
        Assert.Equal([(3, "name")], sink.Rejected);
        return """[{"id":1,"name":"a"}]""";
    }

    private static async Task<string> TypeDocumentsAsync(PrivateSeaweed server)
    {
        await Sink(server, ["iceberg.tables=db.documents", .. AllTypes.Documents]).RunAsync(0,
            Document("""{"id":1,"paid":null,"total":null,"items":[],"address":{}}"""),
            Document("""{"id":2,"paid":{"$date":0},"total":12,"items":[{"sku":"a"}],"address":{"zip":1}}"""),
            Document("""{"id":3,"total":{"$numberLong":"3000000000"}}"""));
        return """
            [{"id":1,"paid":null,"total":null,"items":null,"address":null},
            {"id":2,"paid":"1970-01-01 00:00:00+00:00","total":12,"items":[{"sku":"a"}],"address":{"zip":1}},
            {"id":3,"paid":null,"total":3000000000,"items":[],"address":null}]
            """;
    }

    private static async Task<string> RetypeAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables=db.fractions", Upserts, "iceberg.tables.default-id-columns=id");
        await sink.RunAsync(0, """{"id":1,"n":1}""", """{"id":2,"n":10,"in":[{"x":1}],"big":9007199254740993}""");
        await sink.RunAsync(2, """{"id":1,"n":2}""", """{"id":3,"n":10.5,"in":[{"x":0.5}]}""", """{"id":1,"n":3}""",
            """{"id":4,"big":0.5}""");
        Assert.Equal([(5, "big")], sink.Rejected);
        return """
            [{"id":1,"n":3.0,"in":[],"big":null},{"id":2,"n":10.0,"in":[{"x":1.0}],"big":9007199254740993},
            {"id":3,"n":10.5,"in":[{"x":0.5}],"big":null}]
            """;
    }

    private static async Task<string> NameUnchangedFieldsAsync(PrivateSeaweed server)
    {
        var update = $$"""{"id":2,"body":"{{Toast}}"}""";
        await Sink(server, "iceberg.tables=db.log").RunAsync(0, """{"id":1,"body":"long"}""");
        var strict = Sink(server, "iceberg.tables=db.log", Fixed, "iceberg.tables.auto-create-enabled=false");
        await strict.RunAsync(1, update);
        Assert.Equal([(1, "__unchanged")], strict.Rejected);
        await Sink(server, "iceberg.tables=db.log", Fixed).RunAsync(2, update);
        return """[{"id":1,"body":"long","__unchanged":null},{"id":2,"body":null,"__unchanged":"[\"body\"]"}]""";
    }

    /// <summary>The second change of the key has a commit between its delete and its create.</summary>
    private static async Task<string> FollowAChangedKeyAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables=db.moved", Upserts);
        await sink.RunAsync(0, Keyed(Key(1), """{"id":1,"body":"long"}"""));
        await using var task = (await sink.OpenAsync()).Task;
        await sink.WriteAsync(task, 1, Delete(1), Delete(1), Create(2));
        await task.FlushAsync(isFinal: true, Cancellation);
        await sink.WriteAsync(task, 4, Delete(2));
        await task.FlushAsync(isFinal: true, Cancellation);
        await sink.WriteAsync(task, 5, Delete(2), Create(3));
        await task.FlushAsync(isFinal: true, Cancellation);
        return """[{"id":3,"body":"long"}]""";

        static string Key(int id) => $$"""{"id":{{id}}}""";

        static string Delete(int id) => $"{Key(id)}\t\t__debezium.newkey={Key(id + 1)}";

        static string Create(int id) =>
            Keyed(Key(id), $$"""{"id":{{id}},"body":"{{Toast}}"}""") + $"\t__debezium.oldkey={Key(id - 1)}";
    }

    private static string Keyed(string key, string value) => $"{key}\t{value}";

    private static Task<JsonNode> CreateAsync(PrivateSeaweed server, string table, params string[] columns) =>
        server.CallAsync("db/tables", $$$"""
            {"name":"{{{table}}}","schema":{{{SchemaOf(0, columns)}}},"properties":{"format-version":"2"}}
            """);

    private static Task<JsonNode> AlterAsync(PrivateSeaweed server, string table, int id, params string[] columns) =>
        server.CallAsync($"db/tables/{table}", $$"""
            {"requirements":[],"updates":[
            {"action":"add-schema","schema":{{SchemaOf(id, columns)}},"last-column-id":{{columns.Length}} },
            {"action":"set-current-schema","schema-id":-1}]}
            """);

    /// <param name="columns">Each is name:type, with an exclamation mark if it is required.</param>
    private static JsonObject SchemaOf(int id, string[] columns) => new()
    {
        ["type"] = "struct",
        ["schema-id"] = id,
        ["fields"] = new JsonArray([.. columns.Select((column, i) => new JsonObject
        {
            ["id"] = i + 1,
            ["name"] = column.Split(':')[0],
            ["type"] = column.Split(':')[1].TrimEnd('!'),
            ["required"] = column.EndsWith('!'),
        })]),
    };
}
