using System.Text;
using Millrace.Schemas.Formats;

namespace Millrace.Unit.Schemas;

/// <summary>References, messages for users, descriptors and differences, which no recorded answer covers.</summary>
public sealed class SchemaFormatTests
{
    private const string Proto3 = "syntax = \"proto3\";\n";

    private const string Annotated = """
        syntax = "proto3";
        package shop;

        import "confluent/meta.proto";
        import "confluent/type/decimal.proto";
        import "google/type/date.proto";

        option java_package = "com.shop";
        option optimize_for = SPEED;

        message Order {
          optional int32 size = 1 [(confluent.field_meta) = {
            params: [
              {
                key: "connect.type",
                value: "a \"short\" one"
              }
            ]
          }];
          .confluent.type.Decimal total = 2;
          .google.type.Date day = 3;
        }

        """;

    [Theory]
    [InlineData(
        SchemaFormat.Avro, "n.Base", """{"type":"record","name":"n.User","fields":[{"name":"b","type":"Base"}]}""",
        """{"type":"record","name":"n.Base","fields":[{"name":"x","type":"@"}]}""", "int", "TYPE_MISMATCH")]
    [InlineData(SchemaFormat.Json, "base.json",
        """{"$id":"http://a.example/u","properties":{"b":{"$ref":"base.json#/$defs/B"}}}""",
        """{"$defs":{"B":{"properties":{"x":{"$ref":"#/$defs/X"}}},"X":{"type":"@"}}}""", "integer", "TYPE_CHANGED")]
    [InlineData(SchemaFormat.Protobuf, "n/base.proto", Proto3 + "import 'n/base.proto'; message U { n.Base b = 1; }",
        Proto3 + "package n; message Base { @ x = 1; }", "int32", "FIELD_NAMED_TYPE_CHANGED")]
    public void AChangeInAReferenceNamesFieldVersionAndRule(
        SchemaFormat format, string name, string text, string reference, string type, string rule)
    {
        ParsedSchema With(string leaf) =>
            ParsedSchema.Parse(format, text, [new(name, reference.Replace("@", leaf, StringComparison.Ordinal))]);
        (int, ParsedSchema)[] earlier = [(7, With(type)), (9, With("string"))];

        var verdict = Compatibility.Check(CompatibilityLevel.BackwardTransitive, With("string"), earlier);

        var field = format == SchemaFormat.Protobuf ? "U.b.x" : "b.x";
        Assert.StartsWith(
            $"Field '{field}' is incompatible with version 7 ({rule}): ", $"{Assert.Single(verdict.Findings)}");
        Assert.True(Compatibility.Check(CompatibilityLevel.Full, With("string"), earlier).IsCompatible);
        Assert.Equal(With(type).Canonical, With("string").Canonical);
        Assert.Null(Recorded.TryParse(format, text, isNew: true));
    }

    [Fact]
    public void AnotherFormatIsIncompatibleUnlessTheLevelIsNone()
    {
        (int, ParsedSchema)[] earlier = [(1, ParsedSchema.Parse(SchemaFormat.Avro, "\"int\""))];
        var json = ParsedSchema.Parse(SchemaFormat.Json, "{}");

        Assert.Equal([CompatibilityLevel.None], Enum.GetValues<CompatibilityLevel>()
            .Where(level => Compatibility.Check(level, json, earlier).IsCompatible));
    }

    [Fact]
    public void ConfluentsOptionsSurviveTheDescriptor()
    {
        var schema = (ProtobufSchema)ParsedSchema.Parse(SchemaFormat.Protobuf, Annotated);
        var size = schema.Messages[".shop.Order"].Fields[0];

        Assert.Equal(Annotated, schema.Canonical);
        Assert.True(size.Proto3Optional);
        Assert.Equal([("connect.type", "a \"short\" one")], schema.ParamsOf(size));
        Assert.Equal(Annotated, ParsedSchema.Parse(SchemaFormat.Protobuf, schema.Formatted("serialized")).Canonical);
    }

    [Theory]
    [InlineData("message M { int32 a = 1 [(my.rule).min = -1.5, (other) = { a: [1, 2] b { c: X } }]; }")]
    [InlineData("/* é */ message M { option (unknown) = 'a' \"b\"; int32 message = 1; int32 b = 0x10; }; // end")]
    [InlineData("enum E { option allow_alias = true; reserved 2 to max; A = 0; B = 0 [deprecated = true]; }")]
    public void UndeclaredOptionsAndOddSpellingsAreAccepted(string text)
    {
        var stored = ParsedSchema.Parse(SchemaFormat.Protobuf, Proto3 + text).Canonical;
        Assert.Equal(stored, ParsedSchema.Parse(SchemaFormat.Protobuf, stored).Canonical);
    }

    [Fact]
    public void TheMapEntriesOfADescriptorCountAsMessagesUntilNormalised()
    {
        var written = ParsedSchema.Parse(
            SchemaFormat.Protobuf, Proto3 + "message Order { map<string, string> tags = 5; message Line {} }");
        var compiled = (ProtobufSchema)ParsedSchema.Parse(SchemaFormat.Protobuf, written.Formatted("serialized"));

        Assert.Equal([0, 0], ((ProtobufSchema)written).IndexesOf("Order.Line")!);
        Assert.Equal([0, 0], compiled.IndexesOf("Order.Line")!);
        Assert.Equal([0, 1], compiled.IndexesOf("Order.TagsEntry")!);
        Assert.Equal(written.Normalized, compiled.Normalized);
        Assert.Equal("", Recorded.Check(written, compiled) + Recorded.Check(compiled, written));
    }

    [Theory]
    [InlineData("""{"lines":[{"n":1},{"n":"x"}]}""", "field 'lines[1].n' is of type string, not integer")]
    [InlineData("""{"lines":[{"n":9007199254740993}]}""",
        "field 'lines[0].n' is greater than the maximum 9007199254740992")]
    [InlineData("""{"lines":[{}]}""", "field 'lines[0].n' is required but missing")]
    [InlineData("""{"note":"abc"}""", "field 'note' has 3 characters, more than 2")]
    [InlineData("""{"n\u006fte":1}""", "field 'note' fits no branch of oneOf")]
    [InlineData("""{"other":1}""", "field 'other' is not allowed")]
    [InlineData("""{"note":null} 1""", "the value is not JSON: '1' is invalid after a single JSON value")]
    public void AJsonValueThatDoesNotFitNamesFieldAndReason(string value, string says) =>
        Assert.StartsWith(says, ParsedSchema.Parse(SchemaFormat.Json, """
            {"additionalProperties":false,"properties":{
              "note":{"oneOf":[{"type":"null"},{"type":"string","maxLength":2}]},
              "lines":{"items":{"required":["n"],"properties":{"n":{"type":"integer","maximum":9007199254740992}}}}}}
            """).Validate(Encoding.UTF8.GetBytes(value)));

    [Theory]
    [InlineData(SchemaFormat.Avro, "04 00 04", "field 'lines[1].s' has union branch 2, but the schema has only 0 to 1")]
    [InlineData(SchemaFormat.Avro, "02 02 02 ff 00", "field 'lines[0].s' is not valid UTF-8")]
    [InlineData(SchemaFormat.Avro, "00 00", "the value is followed by 1 more bytes")]
    [InlineData(SchemaFormat.Protobuf, "0a 03 0a 01 ff", "field 'lines.s' is not valid UTF-8")]
    [InlineData(
        SchemaFormat.Protobuf, "0a 02 08 01", "field 'lines.s' has the wire type Varint, but its type needs Bytes")]
    [InlineData(SchemaFormat.Protobuf, "0a 05 0a", "field 'lines' is not complete")]
    public void ABinaryValueThatDoesNotFitNamesFieldAndReason(SchemaFormat format, string hex, string says) =>
        Assert.Equal(says, ParsedSchema.Parse(format, format == SchemaFormat.Protobuf
            ? Proto3 + "message O { repeated L lines = 1; } message L { string s = 1; }"
            : """
              {"type":"record","name":"O","fields":[{"name":"lines","type":{"type":"array","items":
                {"type":"record","name":"L","fields":[{"name":"s","type":["null","string"]}]}}}]}
              """).Validate(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal))));

    [Fact]
    public void ADifferenceShowsTheChangedLines()
    {
        static string Pretty(string text) => ParsedSchema.Parse(SchemaFormat.Json, text).Pretty;

        var lines = SchemaDiff.Lines(
            Pretty("""{"title":"a, \"{b}\"","enum":[1,{},3]}"""), Pretty("""{"title":"a, \"{b}\"","enum":[0,{},4]}"""));

        Assert.Equal(
            [" {", """   "title": "a, \"{b}\"",""", """   "enum": [""", "-    1,", "+    0,", "     {},", "-    3",
                "+    4",
                "   ]", " }"],
            lines.Select(line => line.Mark + line.Text));
    }
}
