using System.Text.Json.Nodes;
using Millrace.Commands.Answers;

namespace Millrace.Unit.Commands;

/// <summary>Who reads the YAML gets what the JSON said.</summary>
public sealed class YamlTextTests
{
    [Theory]
    [InlineData("9007199254740993")]
    [InlineData("0.12345678901234567890120")]
    [InlineData("\"NO\"")]
    [InlineData("\"12:30:00\"")]
    [InlineData("\"1_000\"")]
    [InlineData("\"2026-01-01\"")]
    [InlineData("\"null\"")]
    [InlineData("\"\"")]
    [InlineData("true")]
    [InlineData("[]")]
    public void AValueStaysWhatItIs(string value) => Assert.Equal($"a: {value}\n", Yaml($$"""{"a":{{value}}}"""));

    [Fact]
    public void OfANameThatComesTwiceTheLastCounts() => Assert.Equal("a: 2\n", Yaml("""{"a":1,"a":2}"""));

    [Fact]
    public void NamesAreQuotedAsValuesAre() => Assert.Equal("\"on\": time\n", Yaml("""{"on":"time"}"""));

    private static string Yaml(string json)
    {
        using var text = new StringWriter();
        YamlText.Write(text, JsonNode.Parse(json));
        return text.ToString();
    }
}
