using System.Text;
using Millrace.Connect.Config;

namespace Millrace.Unit.Connect;

public sealed class ConnectorJsonTests
{
    [Fact]
    public void ScalarsAndListsBecomeTextAndTheLastOfEqualKeysCounts()
    {
        var json = ConnectorJson.Parse(Encoding.Unicode.GetBytes("""
            {"name": "shop", "stray": 1, "config": {
              "a": 1, "b": true, "c": ["x", 2], "d": null,
              "a": "last"}}
            """));

        Assert.Equal("shop", json.Name);
        Assert.Equal(["a=last", "b=true", "c=x,2", "d="], json.Properties.Select(p => $"{p.Key}={p.Value}"));
        Assert.Equal(
            [
                "line 1: stray has no effect beside \"config\"; move it into that object",
                "line 3: a is given twice, also in line 2; the last value counts",
            ],
            json.Warnings);
    }

    [Theory]
    [InlineData("table.include.list")]
    [InlineData("column.mask.with.3.chars")]
    [InlineData("topic.creation.big.include")]
    public void APatternInAnArrayKeepsItsCommas(string key)
    {
        var json = ConnectorJson.Parse(Encoding.UTF8.GetBytes($$"""{"{{key}}": ["a{1,2}", "b{1\\,2}"]}"""));
        Assert.Equal(["a{1,2}", "b{1,2}"], ConnectorConfig.Split(json.Properties[key]!));
    }

    [Theory]
    [InlineData("{\n\"a\": \"hush\\.x\"}", "line 2, column 12", @"write \\ for a backslash")]
    [InlineData("{\r\"a\": \"hush\n}", "line 2, column 11", "closing \" is missing")]
    [InlineData("{\"a\": \"hush\",\n}", "line 2, column 1", "a comma precedes")]
    [InlineData("{\"a\": \"hush\"\n\"b\": 1}", "line 2, column 1", "is missing")]
    [InlineData("{\"a\": hush}", "line 1, column 7", "double quotes")]
    [InlineData("{'a': 'hush'}", "line 1, column 2", "straight double quotes")]
    [InlineData("{\"a\": 1 // hush\n}", "line 1, column 9", "no comments")]
    [InlineData("{\"a\": {\"b\": \"hush\"}}", "line 1, column 7", "a must be text")]
    [InlineData("{\"a\": \"hush\"", "line 1", "ends before")]
    [InlineData("{} {}", "line 1, column 4", "more text follows")]
    [InlineData("[]", "line 1, column 1", "must be a JSON object")]
    [InlineData("", "line 1, column 1", "empty")]
    [InlineData("{\"a\": \"hush\\ud800\"}", "line 1, column 7", "surrogate")]
    [InlineData("{\"a\": \"hushé\"}", "line 1, column 12", "not UTF-8")]
    [InlineData("{\"a\": [[[[[[[[[[[[[[[[[[[[", "line 1, column 22", "more than 16 deep")]
    public void AnErrorHasPlaceAndCauseButNoValue(string text, string place, string cause)
    {
        var message = Assert.Throws<ConfigException>(() => ConnectorJson.Parse(Encoding.Latin1.GetBytes(text))).Message;

        Assert.StartsWith(place, message);
        Assert.Contains(cause, message);
        Assert.DoesNotContain("hush", message);
    }
}
