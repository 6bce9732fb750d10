using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Serdes;

namespace Millrace.Unit.Converters;

/// <summary>Records and schemas of other programs: Java's recorded encodings, and JSON as users write it.</summary>
public sealed class ForeignRecordTests
{
    private const string Order = """
        {"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
        {"name":"state","type":{"type":"enum","name":"State","symbols":["open","paid"]},"default":"open"},
        {"name":"total","type":["null",{"type":"fixed","name":"D","size":4,"logicalType":"decimal","precision":9,
        "scale":2}],
        "default":null},{"name":"at","type":["null",{"type":"long","logicalType":"timestamp-micros"}],"default":null},
        {"name":"either","type":["null","long","string"],"default":null},{"name":"next","type":["null","Order"],
        "default":null}]}
        """;

    private const string Reading = """
        {"type":"record","name":"R","fields":[{"name":"f","type":"float","default":0},
        {"name":"d","type":"double","default":0},{"name":"n","type":["null","int","long"],"default":null},
        {"name":"b","type":["null",{"type":"bytes","logicalType":"decimal","scale":2}],"default":null}]}
        """;

    private const string Visit = """
        syntax = "proto3";
        import "google/protobuf/timestamp.proto";
        import "google/protobuf/struct.proto";
        message Visit {
          string user_name = 1; uint64 big = 2; google.protobuf.Timestamp at = 3; map<int32, bool> flags = 4;
          oneof by { string mail = 5; uint32 phone = 6; }
          google.protobuf.Struct more = 7;
        }
        """;

    private const string Person = """
        {"type":"object","required":["id"],"properties":{"id":{"type":"integer","minimum":1},"any":{},
        "home":{"$ref":"#/definitions/home"}},"definitions":{"home":{"properties":{"city":{"type":["string","null"]}},
        "type":"object"}}}
        """;

    [Fact]
    public void JavasAvroIsReadAndWrittenAgain()
    {
        var rows = Rows("avro-values").ToList();
        Assert.InRange(rows.Count, 500, 700);
        foreach (var row in rows)
        {
            // In a record, since the wire format has bytes at the top without their length.
            var codec = Codec.Of(ParsedSchema.Parse(SchemaFormat.Avro,
                $$"""{"type":"record","name":"Top","fields":[{"name":"v","type":{{row.GetProperty("schema")}}}]}"""),
                    []);
            var binary = row.GetProperty("binary").GetBytesFromBase64();
            var value = codec.Read(binary).Value;
            if (row.TryGetProperty("binaryBlocked", out var blocked))
                Assert.Equal(value, codec.Read(blocked.GetBytesFromBase64()).Value);
            var again = Written(codec, value);
            Assert.True(binary.SequenceEqual(again) || $"{value}".Contains("NaN", StringComparison.Ordinal),
                $"{row}: {Convert.ToBase64String(again)}");
            Damage(codec, binary);
        }
    }

    [Fact]
    public void JavasProtobufIsReadAndWrittenAgain()
    {
        var rows = Rows("protobuf-values").ToLookup(row => $"{row.GetProperty("kind")}");
        var schemas = rows["schema"].ToDictionary(row => $"{row.GetProperty("schema")}",
            row => (ProtobufSchema)ParsedSchema.Parse(SchemaFormat.Protobuf, $"{row.GetProperty("proto")}"));
        var identical = 0;
        foreach (var row in rows["message"])
        {
            var (schema, framed) =
                (schemas[$"{row.GetProperty("schema")}"], row.GetProperty("framed").GetBytesFromBase64());
            var frame = WireFrame.Read(framed);
            var (payload, indexes) = frame.Split(framed, null, hasIndexes: true);
            Assert.Equal(framed[..^payload.Length],
                WireFrame.Prefix(frame.Id, schema.IndexesOf($"{row.GetProperty("message")}")));
            var codec = Codec.Of(schema, indexes);

            // No type holds the nanoseconds of a time after 2262.
            if (Record.Exception(() => codec.Read(payload)) is FormatException refused)
            {
                Assert.Matches("the time in the field .* has more digits", refused.Message);
                continue;
            }
            var value = codec.Read(payload).Value;
            var again = Written(codec, value);
            Assert.Equal(($"{value}", null), ($"{codec.Read(again).Value}", schema.Validate(again, indexes)));
            identical += payload.Span.SequenceEqual(again) ? 1 : 0;
            Damage(codec, payload.ToArray());
        }

        // The others have unknown fields, unpacked numbers or another order of fields.
        Assert.InRange(identical, 100, rows["message"].Count());
    }

    [Theory]
    [InlineData("AVRO", Order, """{"id":1,"total":"-19.9","at":"2026-01-31T13:00:00.000001+01:00","either":"5"}""",
        """{"id":1,"state":"open","total":-19.90,"at":"2026-01-31T12:00:00.000001","""
        + """ "either":{"long":null,"string":"5"},"next":null}""")]
    [InlineData("AVRO", Order, """{"id":1,"next":{"id":2,"state":"paid"}}""",
        """{"id":1,"state":"open","total":null,"at":null,"either":null,"next":"{\"id\":2,\"state\":\"paid\","""
        + """\"total\":null,\"at\":null,\"either\":null,\"next\":null}"}""")]
    [InlineData("AVRO", Order, """{"state":"open"}""", "field id: the value is null, but is required")]
    [InlineData("AVRO", Order, """{"id":1,"totl":1}""", "field totl: the schema has no such field")]
    [InlineData("AVRO", Order, """{"id":1,"total":1.234}""", "field total: the decimal has more digits")]
    [InlineData("AVRO", Order, """{"id":1,"next":{"id":2,"state":"x"}}""",
        "field next.state: the value is none of open")]
    [InlineData("AVRO", Order, """{"id":1,"at":"2026-02-30T00:00Z"}""", "field at: 2026-2-30 is not a date")]
    [InlineData("AVRO", Order, """{"id":1,"total":10000000}""", "field total: the decimal has more digits")]
    [InlineData("AVRO", Order, """{"id":1,"at":{"long":0},"next":{"Order":{"id":{"long":2}}}}""", "field next.id: ")]
    [InlineData("AVRO", Order, """{"id":1,"total":{"D":9999999.99},"either":{"string":"5"}}""",
        """{"id":1,"state":"open","total":9999999.99,"at":null,"either":{"long":null,"string":"5"},"next":null}""")]
    [InlineData("AVRO", Reading, """{"f":0.10,"d":-2.5e-1,"n":{"long":5}}""",
        """{"f":0.1,"d":-0.25,"n":{"int":null,"long":5},"b":null}""")]
    [InlineData("AVRO", Reading, """{"f":16777217}""", "field f: the number has more digits than a float")]
    [InlineData("AVRO", Reading, """{"d":1e999}""", "field d: the number has more digits than a double")]
    [InlineData("AVRO", Reading, """{"b":"19.90"}""", """{"f":0.0,"d":0.0,"n":null,"b":19.90}""")]
    [InlineData("AVRO", Reading, """{"b":"MDk="}""", """{"f":0.0,"d":0.0,"n":null,"b":123.45}""")]
    [InlineData("AVRO", Order, """{"id":1} x""", "it is not valid JSON")]
    [InlineData("PROTOBUF", Visit, """{"userName":"a","big":"18446744073709551615","at":"1969-12-31T23:59:59.5Z","""
        + """ "flags":{"-1":true},"phone":0,"more":{"a":[1.5,null,{"b":"c"}]}}""",
        """{"user_name":"a","big":18446744073709551615,"at":"1969-12-31T23:59:59.5","flags":{"-1":true},"mail":null,"""
        + """ "phone":0,"more":"{\"a\":[1.5,null,{\"b\":\"c\"}]}"}""")]
    [InlineData("PROTOBUF", Visit, """{"mail":"a","phone":1}""", "field phone: another field of the same oneof")]
    [InlineData("PROTOBUF", Visit, """{"phone":-1}""", "field phone: ")]
    [InlineData("JSON", Person, """{"home":{"city":"Bern"},"id":1,"any":[1]}""",
        """{"home":{"city":"Bern"},"id":1,"any":[1]}""")]
    [InlineData("JSON", Person, """{"id":1,"undeclared":true}""", """{"id":1,"undeclared":true}""")]
    [InlineData("JSON", Person, """{"id":0}""", "field 'id' is less than")]
    public void JsonIsEncodedBySubjectAndReadByASink(string type, string schema, string json, string expected)
    {
        var registry = new MemoryRegistry();
        registry.Add("s", type, schema);
        byte[] Encode() => new SubjectEncoder(() => registry, "s").Encode(Encoding.UTF8.GetBytes(json));
        if (expected[0] != '{')
        {
            Assert.StartsWith(expected, Assert.ThrowsAny<FormatException>(Encode).Message);
            return;
        }
        var read = registry.Converter("avro").Read("t", Encode());
        Assert.Equal(expected.Replace(" ", "", StringComparison.Ordinal), Logical.Text(read.Schema, read.Value));
    }

    [Theory]
    [InlineData("""{"type":"array","items":"null"}""", "feffffffffffffffff01")]
    [InlineData("""{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}""", "")]
    [InlineData("\"string\"", "02ff")]
    [InlineData("\"int\"", "0000")]
    public void AvroBeyondTheLimitsIsABadRecord(string schema, string payload) => Assert.Throws<FormatException>(
        () => Codec.Of(ParsedSchema.Parse(SchemaFormat.Avro, schema), []).Read(Convert.FromHexString(payload)));

    private static byte[] Written(Codec codec, Value value)
    {
        var output = new WireOutput();
        codec.Write(value.Struct?.Schema ?? codec.Schema, value, new CodecOptions(new Coercion()), output);
        return [.. output.Written];
    }

    /// <summary>A sink makes a dead letter of these exceptions; any other would stop it.</summary>
    private static void Damage(Codec codec, byte[] payload)
    {
        for (var i = 0; i < payload.Length; i += 1 + payload.Length / 4)
        {
            var damaged = payload.ToArray();
            damaged[i] ^= (byte)(i % 2 == 0 ? 0x81 : 0x06);
            Assert.True(Record.Exception(() => codec.Read(damaged)) is null or FormatException or OverflowException);
        }
    }

    private static IEnumerable<JsonElement> Rows(string name)
    {
        using var reader = new StreamReader(new GZipStream(
            File.OpenRead(Checkout.File("tests", "Data", "schema-registry", $"{name}.jsonl.gz")),
                CompressionMode.Decompress));
        while (reader.ReadLine() is { } line)
            yield return JsonElement.Parse(line);
    }
}
