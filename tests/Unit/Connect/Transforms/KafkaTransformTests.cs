using System.Text;
using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Transforms;

/// <summary>Kafka Connect's transforms and converters, against what Kafka 4.4's classes return for the same input.
/// </summary>
public sealed class KafkaTransformTests
{
    private const string Kafka = "org.apache.kafka.connect.transforms.";

    [Fact]
    public void ResultsAreKafkas()
    {
        var records = JsonElement.Parse(File.ReadAllText(Data("records.json")));
        Assert.All(File.ReadLines(Data("cases.jsonl")).Select(line => JsonElement.Parse(line)), test =>
        {
            var record = records.GetProperty(test.GetProperty("record").GetString()!);
            var config = test.GetProperty("config").Deserialize<Dictionary<string, string>>()!;
            var expected = test.GetProperty("result").GetString()!;

            // Kafka wraps numbers, and reads microseconds as milliseconds. Both fail here.
            if (config.GetValueOrDefault("transforms.a.spec", "").StartsWith("big:int", StringComparison.Ordinal))
                config["transforms.a.overflow"] = "wrap";
            if (expected.Contains("55967-01-02", StringComparison.Ordinal))
            {
                Assert.Equal("error", Run(record, config));
                config["transforms.c.unix.precision"] = "microseconds";
                expected = expected.Replace("55967-01-02", "2023-12-31", StringComparison.Ordinal);
            }
            Assert.Equal(expected, Run(record, config));
        });
    }

    [Fact]
    public void ATombstoneGetsTheOperationHeader()
    {
        var chain = Records.Chain(("transforms.t.type", "ExtractNewRecordState"),
            ("transforms.t.delete.tombstone.handling.mode", "rewrite-with-tombstone"),
            ("transforms.t.add.headers", "op,table"));
        Assert.Equal([("h", "x"), ("__op", "d")],
            chain.Apply(Records.Tombstone(1))!.Headers.Select(header => (header.Name, header.Value.Text!)));
    }

    [Theory]
    [InlineData("drop", "true", "")]
    [InlineData("", "false", "tombstone")]
    [InlineData("rewrite", "", "row")]
    [InlineData("rewrite", "false", "row tombstone")]
    [InlineData("none", "true", "tombstone")]
    public void OldSettingsForDeletesAreHonoured(string mode, string dropsTombstones, string expected)
    {
        var chain = Records.Chain(("transforms.t.type", "io.debezium.transforms.UnwrapFromEnvelope"),
            ("transforms.t.delete.handling.mode", mode), ("transforms.t.drop.tombstones", dropsTombstones));
        var records = new[] { Records.Event(1, "null", null, "d"), Records.Tombstone(1) }.Select(chain.Apply);
        Assert.Equal(expected,
            string.Join(' ', records.OfType<ConnectRecord>().Select(r => r.Value.IsNull ? "tombstone" : "row")));
    }

    [Fact]
    public void OldNamesOfFieldListsAreHonoured()
    {
        var chain = Records.Chain(("transforms.t.type", Kafka + "ReplaceField$Value"),
            ("transforms.t.whitelist", "op,ts_ms"), ("transforms.t.blacklist", "ts_ms"));
        Assert.Equal("""{"op":"c"}""", Records.Text(chain.Apply(Records.Created(1, "null"))!.Value));
    }

    [Fact]
    public void AMaskThatCannotReachItsColumnIsReportedOnce()
    {
        var log = new List<string>();
        var chain = TransformChain.Of(new Dictionary<string, string>
        {
            ["transforms"] = "t", ["transforms.t.type"] = Kafka + "MaskField$Value", ["transforms.t.fields"] = "status",
        }, notice => log.Add(notice.Text))!;
        chain.Apply(Records.Created(1, "null"));
        chain.Apply(Records.Created(2, "null"));
        Assert.StartsWith("transforms.t does not hide column status", Assert.Single(log), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("MaskField$Key", "fields")]
    [InlineData("ReplaceField$Key", "exclude")]
    public void AMisspeltFieldIsReportedOnceForEachTopic(string type, string property)
    {
        var reports = new List<string>();
        var chain = TransformChain.Of(new Dictionary<string, string>
        {
            ["transforms"] = "t", ["transforms.t.type"] = Kafka + type, [$"transforms.t.{property}"] = "id,idd",
        }, notice => reports.Add(notice.Text.Split(':')[0]), finding => reports.Add(finding.Name))!;
        foreach (var topic in new[] { "a", "b", "a", "b" })
            chain.Apply(Records.Tombstone(1) with { Topic = topic });
        Assert.Equal(["transform_without_field", "transforms.t does not hide field idd in b"], reports);
    }

    private static string Data(string file) => Checkout.File("tests", "Data", "kafka-transforms", file);

    private static string Run(JsonElement input, Dictionary<string, string> properties)
    {
        foreach (var required in new[] { "topic.prefix", "database.hostname", "database.user", "database.dbname" })
            properties[required] = "x";
        var ((keySchema, key), (schema, value)) = (Open(input.GetProperty("key")), Open(input.GetProperty("value")));
        ConnectRecord? record = new("shop.orders")
        {
            KeySchema = keySchema, Key = key, ValueSchema = schema, Value = value, Timestamp = 1703980805007,
            Headers = [RecordHeader.Text("h", "x")],
        };
        try
        {
            var config = PostgresConfig.Of(properties);
            record = TransformChain.Of(config.All, _ => { }) is { } chain ? chain.Apply(record) : record;
            return record is null ? "dropped" : string.Join(' ',
            [
                record.Topic, Text(config.KeyConverter().Write(record.KeySchema, record.Key)),
                Text(config.ValueConverter().Write(record.ValueSchema, record.Value)),
                .. record.Headers.Select(h => $"{h.Name}={Text(config.HeaderConverter().Write(h.Schema, h.Value))}"),
            ]);
        }
        catch (Exception e) when (e is ConfigException or ConnectorException)
        {
            return "error";
        }

        static string Text(byte[]? bytes) => bytes is null ? "(none)" : Encoding.UTF8.GetString(bytes);
    }

    private static (Schema?, Value) Open(JsonElement part)
    {
        if (part.ValueKind == JsonValueKind.Null)
            return default;
        var schema = SchemaOf(part.GetProperty("schema"));
        return (schema, JsonPayload.Open(schema, Encoding.UTF8.GetBytes(part.GetProperty("payload").GetRawText())));
    }

    private static Schema SchemaOf(JsonElement json)
    {
        return new Schema(Member("type")!.Value.GetString()!)
        {
            Optional = Member("optional")!.Value.GetBoolean(),
            Name = Member("name")?.GetString(),
            Version = Member("version")?.GetInt32(),
            Default = Member("default")?.GetRawText(),
            Parameters = Member("parameters")?.EnumerateObject().Select(p => (p.Name, p.Value.GetString()!)).ToList(),
            Items = Member("items") is { } items ? SchemaOf(items) : null,
            Fields = Member("fields")?.EnumerateArray()
                .Select(field => new Field(field.GetProperty("field").GetString()!, SchemaOf(field))).ToList(),
        };

        JsonElement? Member(string name) => json.TryGetProperty(name, out var member) ? member : null;
    }
}
