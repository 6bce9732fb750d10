using System.Text.Json;
using Millrace.Connect.Objects.Iceberg;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Integration.Sinks.Stores;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>Steps in which a table's name mapping leads fields to columns of other names.</summary>
public sealed partial class IcebergTests
{
    private static async Task<string> FollowMappedNamesAsync(PrivateSeaweed server)
    {
        const string Row = """{"key":1,"at":{"town":"Oslo"},"a":1,"b":2,"more":3}""";
        string[] properties = ["iceberg.tables=db.mapped", Upserts];
        var sink = Sink(server, properties);
        await sink.RunAsync(0, """{"id":2}""" + "\t" + """{"id":2,"place":{"city":"Rome"},"a":0,"b":0}""");

        // The catalog numbers the columns.
        var schema = (await server.CallAsync("db/tables/mapped"))["metadata"]!["schemas"]![0]!;
        var ids = IcebergTypes.Parse("", schema, ignoresCase: false).All.ToDictionary(it => it.Name, it => it.Id);
        await MapAsync(server, "mapped", $$"""
            [{"field-id":{{ids["id"]}},"names":["id","key"]},{"names":["unused"]},
            {"field-id":{{ids["place"]}},"names":["at"],
                "fields":[{"field-id":{{ids["city"]}},"names":["city","town"]}]},
            {"field-id":{{ids["a"]}},"names":["b"]},{"field-id":{{ids["b"]}},"names":["a"]}]
            """);
        await sink.RunAsync(1, """{"key":1}""" + "\t" + Row, """{"key":2}""" + "\t",
            """{"key":3,"at":{"town":"Bern","city":"Graz"}}""", """{"key":4,"a":0.5}""");
        Assert.Equal([(3, "place.city"), (4, "b")], sink.Rejected);

        await using var rig = new StoreRig(new IcebergSink(), server.Properties, properties);
        await using var reader = new IcebergReader(rig.Config);
        var record = rig.Record("""{"key":1}""", Row);
        var stored = Assert.Single(await reader.ReadAsync([record], Cancellation))!;
        Assert.All(ExpectedField.AllOf(record),
            field => Assert.True(StoredEquality.AreEqual(field.Schema, field.Value, stored[field.Name])));
        return """[{"id":1,"place":{"city":"Oslo"},"a":2,"b":1,"more":3}]""";
    }

    private static async Task<string> NoticeAnotherMappingAsync(PrivateSeaweed server)
    {
        await CreateAsync(server, "remapped", "id:int", "note:string");
        var sink = Sink(server, "iceberg.tables=db.remapped", Fixed);
        await using (var task = (await sink.OpenAsync()).Task)
        {
            await sink.WriteAsync(task, 0, """{"id":1,"remark":"a"}""");
            await MapAsync(server, "remapped", """[{"field-id":2,"names":["remark"]}]""");
            await Assert.ThrowsAsync<SinkUnavailableException>(() => task.FlushAsync(isFinal: true, Cancellation));
        }
        await sink.RunAsync(0, """{"id":1,"remark":"a"}""", """{"id":2,"note":"b"}""");
        Assert.Single(sink.Findings);
        return """[{"id":1,"note":"a"},{"id":2,"note":"b"}]""";
    }

    private static async Task MapAsync(PrivateSeaweed server, string table, string mapping) =>
        await server.CallAsync($"db/tables/{table}", $$"""
            {"requirements":[],"updates":[{"action":"set-properties",
            "updates":{"schema.name-mapping.default":{{JsonSerializer.Serialize(mapping)}} } }]}
            """);
}
