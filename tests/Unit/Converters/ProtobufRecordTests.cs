using System.Text;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;

namespace Millrace.Unit.Converters;

/// <summary>Protobuf records keep their values. The expected fields are those that protoc 35.1 decodes.</summary>
public sealed class ProtobufRecordTests
{
    private const string Proto2 = "syntax = \"proto2\"; ";
    private const string Proto3 = "syntax = \"proto3\"; ";
    private const string Timed = Proto3 + "import 'google/protobuf/timestamp.proto'; "
        + "message M { google.protobuf.Timestamp at = 1; }";

    private static readonly Field Id = new("id", Schema.Int32);
    private readonly MemoryRegistry _registry = new();

    [Theory]
    [InlineData(Proto2 + "import 'three.proto'; message M { optional Three t = 1; optional int32 n = 2; }", "0a00",
        """{"t":{"units":0},"n":null}""")]
    [InlineData(Proto3 + "import 'two.proto'; message M { Two t = 1; int32 n = 2; }", "0a00",
        """{"t":{"units":null},"n":0}""")]
    [InlineData(Proto2 + "package google.own; message M { optional int32 n = 1; }", "", """{"n":null}""")]
    [InlineData("edition = '2023'; message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; }", "",
        """{"a":null,"b":0}""")]
    [InlineData("edition = '2023'; option features.message_encoding = DELIMITED; "
        + "message M { P p = 1; map<int32, P> m = 2; } message P { int32 x = 1; }", "0b08050c" + "1206080112020802",
        """{"p":{"x":5},"m":{"1":{"x":2}}}""")]
    [InlineData(Proto2 + "message M { repeated group G = 1 { optional int32 x = 2; } }", "0b10010c0b0c",
        """{"g":[{"x":1},{"x":null}]}""")]
    [InlineData(Proto3 + "message M { P p = 1; } message P { int32 x = 1; int32 y = 2; }", "0a020801" + "0a021002",
        """{"p":{"x":1,"y":2}}""")]
    [InlineData(Proto3 + "message M { oneof o { int32 a = 1; int32 b = 2; } }", "10020801", """{"a":1,"b":null}""")]
    [InlineData(Proto3 + "message M { map<int32, int32> m = 1; }", "0a0408011001" + "0a0408011002",
        """{"m":{"1":2}}""")]
    [InlineData(Proto2 + "message M { extensions 5 to 9; } extend M { optional int32 more = 5; }", "2807",
        """{"more":7}""")]
    [InlineData(Timed, "0a021001", """{"at":"1970-01-01T00:00:00.000000001"}""")]
    public void ARecordIsRead(string schema, string payload, string expected) =>
        Assert.Equal(expected, Read(CodecOf(schema), payload));

    [Theory]
    [InlineData(Proto2 + "message M { extensions 5 to 9; }", "2807", "the extension 5")]
    [InlineData(Proto3 + "import 'gone.proto'; message M { Gone g = 1; }", "", "the type Gone")]
    public void WhatTheSchemaDoesNotDeclareIsNamed(string schema, string payload, string says) =>
        Assert.Contains(says, Assert.Throws<FormatException>(() => Read(CodecOf(schema), payload)).Message);

    [Fact]
    public void ATimeBeyondTheRangeOfNanosecondsIsStillRead()
    {
        var codec = CodecOf(Timed);
        Read(codec, "0a021001");
        Assert.Equal("""{"at":"9999-12-31T23:59:59"}""", Read(codec, "0a0708ff82d1ffaf07"));
    }

    [Fact]
    public void AColumnKeepsItsNumberWhenOthersComeAndGo()
    {
        Assert.Equal("id=1 nick=2 mail=3 phone=4", NumbersAfter("nick", "mail", "phone"));
        Assert.Equal("id=1 mail=3", NumbersAfter("mail"));
        Assert.Equal("id=1 city=5 mail=3", NumbersAfter("city", "mail"));
        Assert.Equal("id=1 city=5 mail=3", NumbersAfter("city", "mail"));
        Assert.Equal("id=1 nick=2 city=5 mail=3", NumbersAfter("nick", "city", "mail"));
        Assert.Equal(4, _registry.Versions.Count);

        // Each converter is new, as after a restart. The numbers are those of the row inside an envelope.
        string NumbersAfter(params string[] columns)
        {
            var row = Schema.Struct("t.Value", null, [Id, .. columns.Select(name => new Field(name, Schema.String))]);
            var json = $$"""{"id":1,{{string.Join(',', columns.Select(name => $"\"{name}\":\"{name}\""))}}}""";
            var bytes =
                Write(_registry.Converter("protobuf"), Schema.Struct("t.Envelope", null, new Field("after", row)),
                $$"""{"after":{{json}}}""");
            Assert.Equal(json, $"{_registry.Converter("protobuf").Read("t", bytes).Value.Struct!["after"]}");
            var file = (ProtobufSchema)ParsedSchema.Parse(SchemaFormat.Protobuf, _registry.Versions[^1].Schema.Text);
            return string.Join(' ', file.Messages[".t.Envelope.Value"].Fields.Select(it => $"{it.Name}={it.Number}"));
        }
    }

    [Fact]
    public void NamesThatProtocWouldRefuseAreAvoidedAndRestored()
    {
        const string Json = """{"user_id":1,"userId":2,"day":3}""";
        var row = Schema.Struct("shop.google.confluent.Value", null, new Field("user_id", Schema.Int32),
            new Field("userId", Schema.Int32), new Field("day", Schema.Int32.Named(LogicalTypes.Date)));
        var converter = _registry.Converter("protobuf");
        Assert.Equal(Json, $"{converter.Read("t", Write(converter, row, Json)).Value}");
        Assert.Matches(@"(?s)userId_2 = 2 \[\(\.confluent\.field_meta\).* \.google\.type\.Date day",
            _registry.Versions[0].Schema.Text);
    }

    [Theory]
    [InlineData("message Audit { string by = 1; } message Card { int32 id = 1; string holder = 2; }", "02020801120141")]
    [InlineData("message A { int32 id = 1; message B { string holder = 1; int32 id = 2; } }", "0400000A01411001")]
    [InlineData("message Audit { string by = 1; }",
        "the message Audit of the latest version of the subject t-value has none")]
    [InlineData("message A {} message B { int32 id = 1; } message C { int32 id = 1; }",
        "the records fit the messages B, C")]
    public void TheMessageThatHasTheColumnsIsWritten(string messages, string expected)
    {
        _registry.Add("t-value", "PROTOBUF", Proto3 + messages);
        var converter = _registry.Converter(
            "protobuf", "auto.register.schemas=false", "use.latest.version=true", "latest.compatibility.strict=false");
        var (row, written) = (Schema.Struct("t.Value", null, Id, new Field("holder", Schema.String)), "");
        var refusal = Record.Exception(
            () => written = Convert.ToHexString(Write(converter, row, """{"id":1,"holder":"A"}""")[5..]));
        Assert.StartsWith(expected, (refusal as SubjectException)?.Problem ?? written);
    }

    private static Codec CodecOf(string schema) => Codec.Of(ParsedSchema.Parse(SchemaFormat.Protobuf, schema,
    [
        new("two.proto", Proto2 + "message Two { optional int64 units = 1; }"),
        new("three.proto", Proto3 + "message Three { int64 units = 1; }"),
    ], isNew: false), []);

    private static string? Read(Codec codec, string payload) =>
        codec.Read(Convert.FromHexString(payload)) is var (schema, value) ? Logical.Text(schema, value) : null;

    private static byte[] Write(RegistryConverter converter, Schema schema, string json) =>
        [.. converter.WriteJson("t", schema, Encoding.UTF8.GetBytes(json))];
}
