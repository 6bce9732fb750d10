using System.Text;
using System.Text.Json.Nodes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Converters;

/// <summary>Records of a user's own JSON Schema keep their values when they are read and written.</summary>
public sealed class JsonSchemaRecordTests
{
    private readonly MemoryRegistry _registry = new();

    [Theory]
    [InlineData("""{"enum":["new","paid"]}""", "\"paid\"", "string")]
    [InlineData("""{"enum":[1,2,null]}""", "2", "int64")]
    [InlineData("""{"const":true}""", "true", "boolean")]
    [InlineData("""{"oneOf":[{"const":"a"},{"type":"string","minLength":2}]}""", "\"a\"", "string")]
    [InlineData("""{"allOf":[{"minimum":0},{"$ref":"#/definitions/n"}]}""", "1.5", "double")]
    [InlineData("""{"type":["integer","number"]}""", "1.5", "double")]
    [InlineData("""{"type":"number"}""", "9007199254740993", "int64")]
    public void ATypeIsFoundHoweverTheSchemaSaysIt(string part, string json, string type)
    {
        var schema = $$$$"""{"type":"object","properties":{"v":{{{{part}}}}},"definitions":{"n":{"type":"number"}}}""";
        foreach (var more in new[] { "", ""","note":"x" """ })
        {
            var row = Read(schema, $$"""{"v":{{json}}{{more}}}""").Value.Struct!;
            Assert.Equal((type, null, json), (row.Schema.Fields![0].Schema.Type, row.Schema.Fields[0].Schema.Name,
                Encoding.UTF8.GetString(row.Values[0].ToJson())));
        }
    }

    [Theory]
    [InlineData("""{"retry":true,"labels":{"a":1},"hosts":["x"],"any":"text"}""")]
    [InlineData("""{"retry":1,"next":{"list":[1,"a",null]}}""")]
    [InlineData("""{"list":[{"a":1},"b"],"any":null,"undeclared":[1]}""")]
    public void JsonThatIsWrittenAgainEqualsTheRecord(string json)
    {
        var (schema, value) = Read("""
            {"type":"object","properties":{"retry":{"type":["boolean","integer"]},"labels":{"type":"object"},
            "hosts":{"type":"array"},"any":{},"list":{"type":"array","items":{}},"next":{"$ref":"#"},
            "level":{"type":"string","default":"low"}}}
            """, json);
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(json), JsonNode.Parse(Logical.Text(schema, value)!)),
            Logical.Text(schema, value));
    }

    [Fact]
    public void AnUndeclaredMemberIsAFieldOfItsOwn() => Assert.Equal("""{"id":1,"user_id":null,"userId":7}""", Read(
        """{"type":"object","properties":{"id":{"type":"integer"},"user_id":{"type":"integer"}}}""",
        """{"id":1,"userId":7}""").Value.ToString());

    [Theory]
    [InlineData("""{"type":"number"}""", "decimal", "\"BOI=\"", "12.50")]
    [InlineData("""{"type":"string"}""", "decimal", "\"BOI=\"", "\"12.50\"")]
    [InlineData("""{"type":"integer"}""", "decimal", "\"BOI=\"", null)]
    [InlineData("""{"type":"string","format":"date"}""", "Date", "20484", "\"2026-01-31\"")]
    [InlineData("""{"type":"integer"}""", "Date", "20484", "20484")]
    [InlineData("""{"type":"string","format":"date-time"}""", "MicroTimestamp", "1", "\"1970-01-01T00:00:00.000001Z\"")]
    [InlineData("""{"type":"string","format":"date"}""", "MicroTimestamp", "1", null)]
    [InlineData("""{"type":"boolean"}""", "Date", "1", null)]
    [InlineData("""{"type":"string"}""", "Date", "null", "")]
    [InlineData("""{"type":["string","null"]}""", "Date", "null", "null")]
    public void AValueIsWrittenAsTheLatestVersionAsksOrRefused(string part, string type, string json, string? expected)
    {
        _registry.Add("t-value", "JSON", $$$"""{"type":"object","properties":{"v":{{{part}}} }}""");
        var converter = _registry.Converter("json-schema", "auto.register.schemas=false", "use.latest.version=true");
        var column = type == "decimal" ? LogicalTypes.Decimal(2, 10)
            : (type == "Date" ? Schema.Int32 : Schema.Int64).Named($"io.debezium.time.{type}");
        var row = Schema.Struct("Row", null, new Field("v", column.AsOptional()));
        if (expected is null)
            Assert.Equal("v", Assert.Throws<FieldException>(Write).Field);
        else
            Assert.Equal(expected == "" ? "{}" : $$"""{"v":{{expected}}}""", Write());

        string Write() =>
            Encoding.UTF8.GetString(converter.WriteJson("t", row, Encoding.UTF8.GetBytes($$"""{"v":{{json}}}"""))[5..]);
    }

    private (Schema? Schema, Value Value) Read(string schema, string json) => _registry.Converter("json-schema")
        .Read("t", [0, 0, 0, 0, (byte)_registry.Add("t-value", "JSON", schema), .. Encoding.UTF8.GetBytes(json)]);
}
