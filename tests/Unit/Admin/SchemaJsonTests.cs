using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Schemas.Display;
using Millrace.Schemas.Formats;

namespace Millrace.Unit.Admin;

/// <summary>
/// Avro and Protobuf as JSON. The payloads are those of Confluent's serializers and the schemas come from a registry,
/// recorded together; what the Protobuf message is in JSON says Google's own library.
/// </summary>
public sealed class SchemaJsonTests
{
    private const int Prefix = 5;

    private const string Order = """
        {"id":7,"status":"paid","note":"schön","total":"19.90","fee":"-0.005","at":"2026-01-31T12:00:00.120Z",
        "micros":"1969-12-31T23:59:59.999999Z","day":"2026-01-31","clock":"13:05:00",
        "key":"00000000-0000-0000-0000-000000000005","photo":"AP8=","hash":"YWJj",
        "ship_to":{"street":"Rue","country":"FR"},"tags":["a","b"],"prices":{"x":1.5,"y":"NaN"},"share":0.1,
        "paid":true,"next":null}
        """;

    private static readonly JsonNode Recorded = JsonNode.Parse(
        File.ReadAllText(Checkout.File("tests", "Data", "schema-registry", "recorded.json")))!;

    private static AvroDisplay Orders => Avro(Schema("/schemas/ids/4"));

    private static ProtobufDisplay Visits =>
        Protobuf(Schema("/schemas/ids/6"),
            new ReferencedSchema("money.proto", Schema("/subjects/money.proto/versions/1")));

    [Fact]
    public void AvroIsReadable()
    {
        Assert.Equal(Order.ReplaceLineEndings(""), Json(json => Orders.Write(json, Payload("order", Prefix))));
        var second = JsonNode.Parse(Json(json => Orders.Write(json, Payload("open_order", Prefix))))!;
        Assert.Equal("""[8,null,{},[],"paid"]""", new JsonArray(second["id"]!.DeepClone(), second["ship_to"],
            second["prices"]!.DeepClone(), second["tags"]!.DeepClone(), second["next"]!["status"]!.DeepClone())
            .ToJsonString());
    }

    [Theory]
    [InlineData("""{"type":"fixed","name":"F","size":2,"logicalType":"uuid"}""", "6162", "\"YWI=\"")]
    [InlineData("""{"type":"long","logicalType":"own"}""", "03", "-2")]
    [InlineData("""{"type":"long","logicalType":"timestamp-millis"}""", "feffffffffffffffff01",
        "\"9223372036854775.807Z\"")]
    [InlineData("""{"type":"bytes","logicalType":"decimal","scale":2}""", "3039", "\"123.45\"")]
    [InlineData("\"bytes\"", "616263", "\"YWJj\"")]
    [InlineData("""["null",{"type":"array","items":{"type":"map","values":"int"}}]""", "02010a020261020000",
        """[{"a":1}]""")]
    public void AvroHasItsOddities(string schema, string payload, string json) =>
        Assert.Equal(json, Json(to => Avro(schema).Write(to, Convert.FromHexString(payload))));

    [Fact]
    public void AvroFindsSchemasThatAreReferredTo()
    {
        var schema = Avro(
            """{"type":"record","name":"B","namespace":"b","fields":[{"name":"a","type":"a.A"}]}""",
            new ReferencedSchema("a.A", """{"type":"enum","name":"a.A","symbols":["X","Y"]}"""));
        Assert.Equal("""{"a":"Y"}""", Json(json => schema.Write(json, new byte[] { 2 })));
    }

    [Fact]
    public void AvroSchemasMayEachDeclareTheSameType()
    {
        static ReferencedSchema Event(string name) => new(name, $$$"""
            {"type":"record","name":"{{{name}}}","fields":[
            {"name":"in","type":{"type":"enum","name":"U","symbols":["KG"]}}]}
            """);
        var schema = Avro("""["A","B"]""", Event("A"), Event("B"));
        Assert.Equal("""{"in":"KG"}""", Json(json => schema.Write(json, new byte[] { 2, 0 })));
    }

    [Fact]
    public void AMapsEntryIsNoNestedMessage() => Assert.Equal("""{"code":2}""", Json(json => Protobuf("""
        syntax = "proto3";
        message E { map<string, string> tags = 1; message Opened { int32 by = 1; } message Closed { int32 code = 1; } }
        """).Write(json, new byte[] { 8, 2 }, [0, 1])));

    [Theory]
    [InlineData("""{"type":"array","items":"null"}""", "feffffffffffffffff01")] // as many as a number can say
    [InlineData("\"string\"", "feffffffffffffffff01")]
    [InlineData("""{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}""", "")]
    [InlineData("""["null"]""", "08")]
    [InlineData("\"int\"", "0000")]
    public void AvroThatAnnouncesTooMuchIsRefused(string schema, string payload) => Assert.ThrowsAny<Exception>(
        () => Json(json => Avro(schema).Write(json, Convert.FromHexString(payload))));

    [Fact]
    public void ProtobufIsWhatItsOwnLibraryMakesOfIt()
    {
        var json = Json(to => Visits.Write(to, Payload("visit", Prefix + 2), [1]));
        Assert.True(JsonNode.DeepEquals(Recorded["visit"], JsonNode.Parse(json)), json);
        Assert.Equal("""{"sku":"nested","count":3}""",
            Json(to => Visits.Write(to, Payload("item", Prefix + 3), [1, 0])));
    }

    [Theory]
    [InlineData("a00601", "{}")] // what the schema does not have is skipped, but has to be whole
    [InlineData("fa0703616263", "{}")]
    [InlineData("0a0161" + "0a0162", """{"customerName":"b"}""")]
    [InlineData("32020102" + "3003", """{"deltas":[-1,1,-2]}""")]
    [InlineData("0b0c", null)]
    [InlineData("0801", null)]
    public void ProtobufHasItsOddities(string payload, string? expected)
    {
        string Read() => Json(json => Visits.Write(json, Convert.FromHexString(payload), [1]));
        if (expected is null)
            Assert.ThrowsAny<FormatException>(Read);
        else
            Assert.Equal(expected, Read());
    }

    /// <summary>Registries know files that their clients bring along; a message of those is shown as bytes.</summary>
    [Fact]
    public void ProtobufMayImportWhatNobodyHas()
    {
        var schema = Protobuf("""
            syntax = "proto3";
            import "confluent/meta.proto";
            import "confluent/type/decimal.proto";
            import "own/money.proto";
            message M {
              confluent.type.Decimal total = 1 [(confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }];
              int32 count = 2 [(confluent.field_meta) = { params: [{ value: "int16", key: "connect.type" }] }];
              own.Money fee = 3;
            }
            """);
        Assert.Equal("""{"total":"-0.05","count":3,"fee":"BQ=="}""",
            Json(json => schema.Write(json, Convert.FromHexString("0a050a01fb1802" + "1003" + "1a0105"), [0])));
    }

    /// <summary>Whatever a damaged payload says, it ends, and takes no more memory than its size allows.</summary>
    [Fact]
    public void DamagedPayloadsEnd()
    {
        var (orders, visits) = (Orders, Visits);
        foreach (var name in new[] { "open_order", "visit" })
        {
            var whole = Payload(name, name == "visit" ? Prefix + 2 : Prefix);
            for (var i = 0; i < whole.Length; i++)
            {
                Try(whole[..i]);
                foreach (var flipped in new byte[] { 0x01, 0x80, 0xff })
                {
                    var damaged = whole.ToArray();
                    damaged[i] ^= flipped;
                    Try(damaged);
                }
            }
        }

        void Try(ReadOnlyMemory<byte> payload)
        {
            foreach (var write in new Action<Utf8JsonWriter>[]
                { json => orders.Write(json, payload), json => visits.Write(json, payload, [1]) })
            {
                try
                {
                    Assert.True(Json(write).Length < 100_000);
                }
                catch (Exception refused) when (refused is not Xunit.Sdk.XunitException)
                {
                    Assert.IsNotType<OutOfMemoryException>(refused);
                }
            }
        }
    }

    private static AvroDisplay Avro(string text, params ReferencedSchema[] references) =>
        new((AvroSchema)ParsedSchema.Parse(SchemaFormat.Avro, text, references, isNew: false));

    private static ProtobufDisplay Protobuf(string text, params ReferencedSchema[] references) =>
        new((ProtobufSchema)ParsedSchema.Parse(SchemaFormat.Protobuf, text, references, isNew: false));

    private static string Schema(string path) => (string)Recorded["answers"]![path]!["schema"]!;

    private static ReadOnlyMemory<byte> Payload(string name, int prefix) =>
        Convert.FromHexString((string)Recorded["records"]![name]!).AsMemory(prefix);

    private static string Json(Action<Utf8JsonWriter> write)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(output, RecordDisplay.Form))
            write(json);
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }
}
