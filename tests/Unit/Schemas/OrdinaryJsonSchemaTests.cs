using System.Text;
using System.Text.Json;
using Millrace.Schemas.Formats;

namespace Millrace.Unit.Schemas;

/// <summary>JSON Schemas as people and generators write them are accepted, and validate as the drafts say.</summary>
public sealed class OrdinaryJsonSchemaTests
{
    [Theory]
    [InlineData(@"^(?!\s*$).+", " a", "  ")]
    [InlineData("^.{1,40960}$", "a", "")]
    [InlineData(@"^\p{Letter}+$", "éЖ", "a1")]
    [InlineData(@"^[\p{gc=Nd}\p{Alpha}]+$", "a٣", "é")]
    [InlineData(@"^(a)\1(?<!b)$", "aa", "ab")]
    [InlineData("^((?!--).)*$", "a-b", "a--b")]
    [InlineData(@"^[^]\u{1F600}$", "\n😀", "😀")]
    public void APatternIsMatched(string pattern, string fitting, string other) =>
        Check(JsonSerializer.Serialize(new { pattern }), JsonSerializer.Serialize(fitting),
            JsonSerializer.Serialize(other));

    [Theory]
    [InlineData("""{"$ref":"http://json-schema.org/draft-07/schema#"}""", """{"minLength":1}""",
        """{"minLength":-1}""")]
    [InlineData("""{"$ref":"https://json-schema.org/draft/2020-12/schema"}""",
        """{"$defs":{"a":{"type":"integer"}}}""", """{"$defs":{"a":{"type":1}}}""")]
    [InlineData("""{"$ref":"http://json-schema.org/draft-04/schema#/definitions/stringArray"}""", """["a"]""", "[1]")]
    [InlineData("""
        {"$id":"http://localhost/a/","allOf":[{"$id":"http://localhost/","$ref":"n.json"}],"definitions":{
        "outer":{"$id":"http://localhost/n.json","type":"string"},"inner":{"$id":"n.json","type":"number"}}}
        """, "1", "\"a\"")]
    public void AReferenceIsFollowed(string schema, string fitting, string other) => Check(schema, fitting, other);

    /// <summary>Without the limit for the whole value, each of the strings could take a second.</summary>
    [Fact]
    public void AValueThatBacktracksWithoutEndIsRefused()
    {
        var schema = ParsedSchema.Parse(
            SchemaFormat.Json, """{"items":{"not":{"pattern":"^(.*)(.*)(.*)\\1\\2\\3[^a]"}}}""");
        var strings = JsonSerializer.SerializeToUtf8Bytes(Enumerable.Repeat(new string('a', 80), 100_000));
        Assert.Equal("the value cannot be checked: a pattern took too long", schema.Validate(strings));
    }

    private static void Check(string text, string fitting, string other)
    {
        var schema = ParsedSchema.Parse(SchemaFormat.Json, text);
        Assert.Null(schema.Validate(Encoding.UTF8.GetBytes(fitting)));
        Assert.NotNull(schema.Validate(Encoding.UTF8.GetBytes(other)));
    }
}
