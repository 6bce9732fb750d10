using System.Text.Json.Nodes;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Native;
using Millrace.Schemas.Data;
using MongoDB.Bson;

namespace Millrace.Unit.Connect;

/// <summary>
/// The properties and formats of MongoDB's own source class. The data is recorded from that connector (f0577a39) with
/// the Java driver 5.5.1. Nothing here connects.
/// </summary>
public sealed class NativeMongoTests
{
    [Fact]
    public void Every_property_of_the_original_is_accepted_and_has_its_default()
    {
        var original = Lines("defaults.properties");
        var (given, absent) = (Validate(original), Validate());

        Assert.True(original.Length > 50);
        Assert.Empty(absent.Ignored);
        Assert.All(absent.All, own => Assert.True(own.Value == given.All[own.Key] || (own.Value.StartsWith('{')
            && JsonNode.DeepEquals(JsonNode.Parse(own.Value), JsonNode.Parse(given.All[own.Key]))), own.Key));
    }

    [Theory]
    [InlineData("DefaultJson")]
    [InlineData("ExtendedJson")]
    [InlineData("SimplifiedJson")]
    public void Text_and_inferred_schemas_equal_those_of_the_original(string formatter)
    {
        var chosen = $"output.json.formatter={NativeProperties.Formatters}{formatter}";
        var settings = new NativeSettings(
            Validate(chosen, "output.format.value=schema", "output.schema.infer.value=true"));
        foreach (var recorded in Lines("records.jsonl").Select(line => JsonNode.Parse(line)!))
        {
            var bson = Convert.FromBase64String($"{recorded["bson"]}");
            Assert.Equal($"{recorded[formatter]!["json"]}", settings.Keys.Of(bson).Value.Text);
            var (schema, value) = settings.Values.Of(bson);
            Assert.Equal(recorded["schema"]!.ToJsonString(), JsonNode.Parse($"{schema}")!.ToJsonString());
            Assert.True(JsonNode.DeepEquals(recorded[formatter]!["payload"], JsonNode.Parse(value.ToJson())),
                $"{recorded[formatter]!["payload"]!.ToJsonString()}\n{value}");
            Assert.Equal(Value.OfBytes(bson),
                new NativeSettings(Validate("output.format.value=bson")).Values.Of(bson).Value);
        }
    }

    [Theory]
    [InlineData("\"int\"", "2.0", "2")]
    [InlineData("\"long\"", "NumberDecimal('5')", "5")]
    [InlineData("\"long\"", "ISODate('1970-01-01T00:00:01Z')", "1000")]
    [InlineData("\"float\"", "0.5", "0.5")]
    [InlineData("\"string\"", "[1, 'a']", "[1, \"a\"]")]
    [InlineData("""{"type": "map", "values": ["null", "int"]}""", "{k: null}", """{"k":null}""")]
    [InlineData("\"int\"", "2.5", null)]
    [InlineData("\"int\"", "NumberLong(3000000000)", null)]
    [InlineData("\"double\"", "NumberLong('9007199254740993')", null)]
    [InlineData("\"long\"", "Timestamp(1, 1)", null)]
    [InlineData("\"long\"", "NaN", null)]
    [InlineData("\"string\"", "null", null)]
    public void A_value_fits_its_schema_exactly_or_is_refused(string type, string value, string? expected)
    {
        var format = new NativeSettings(Validate("output.format.value=schema", $$"""
            output.schema.value={"type": "record", "name": "r",
            "fields": [{"name": "a.b", "type": {{type}}}, {"name": "absent", "type": "int", "default": 7}]}
            """)).Values;
        var bson = BsonDocument.Parse($"{{a: {{b: {value}}}}}").ToBson();
        if (expected is null)
            Assert.StartsWith("field a.b: ", Assert.Throws<FormatException>(() => format.Of(bson)).Message);
        else
            Assert.Equal([expected, "7"], format.Of(bson).Value.Struct!.Values.Select(field => field.Text));
    }

    [Theory]
    [InlineData("a", "x", "p-exact-s")]
    [InlineData("a", "y", "p-base-y-s")]
    [InlineData("b", "y", "p-b-y-end-s")]
    [InlineData("b", "", "p-bend-s")]
    [InlineData("c", "y", "p-rest-s")]
    public void The_most_specific_entry_names_the_topic(string database, string collection, string topic) =>
        Assert.Equal(topic, new NativeSettings(Validate("topic.prefix=p", "topic.suffix=s", "topic.separator=-",
            """topic.namespace.map={"*": "rest", "/[ab].*": "{db}{sep_coll_sep}end", "a": "base", "a.x": "exact"}"""))
            .Topics.Of(database, collection));

    [Theory]
    [InlineData("topic.mapper=com.example.Mapper")]
    [InlineData("output.json.formatter=com.example.Json")]
    [InlineData("mongo.custom.auth.mechanism.enable=true")]
    [InlineData("connection.uri=db:27017")]
    [InlineData("collection=a")]
    [InlineData("pipeline={")]
    [InlineData("""topic.namespace.map={"/a": "{table}"}""")]
    [InlineData("startup.mode.timestamp.start.at.operation.time=noon")]
    [InlineData("collection.include.list=a.b")]
    public void What_would_change_the_result_is_refused_by_name(string change) =>
        Assert.Equal(change.Split('=')[0], Assert.Throws<ConfigException>(() => Validate(change)).Key);

    private static string[] Lines(string file) =>
        File.ReadAllLines(Checkout.File("tests", "Data", "mongodb-source", file));

    private static ConnectorConfig Validate(params string[] properties) => Plugins.All.Validate(properties
        .Append($"connector.class={NativeSource.Class}").Select(line => line.Split('=', 2))
        .ToDictionary(pair => pair[0], pair => pair[1]));
}
