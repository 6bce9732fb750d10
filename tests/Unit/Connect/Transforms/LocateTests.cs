using Millrace.Connect.Transforms;

namespace Millrace.Unit.Connect.Transforms;

/// <summary>Behind which transforms a row's records are found by its key.</summary>
public sealed class LocateTests
{
    private const string Unwrap = " u.type=ExtractNewRecordState";
    private const string Condition = " f.type=Filter f.condition=true";
    private const string Logical = " l.type=ByLogicalTableRouter l.topic.regex=a l.topic.replacement=all";

    [Theory]
    [InlineData(Logical + Unwrap + Condition, "in all")]
    [InlineData(Unwrap + Logical, "l")]
    [InlineData(Condition + Unwrap, "f")]
    [InlineData(Unwrap + " u.route.by.field=x", "u")]
    [InlineData("o.type=EventRouter", "o")]
    [InlineData("o.type=EventRouter o.predicate=other", "in a")]
    [InlineData("m.type=MaskField$Key m.fields=id m.predicate=gone m.negate=true", "m")]
    [InlineData("m.type=MaskField$Value m.fields=id m.predicate=gone", "in a")]
    public void TheTopicIsFoundOrATransformIsNamed(string transforms, string expected)
    {
        var options = transforms.Trim().Split(' ');
        var properties = options.Select(o => o.Split('=')).ToDictionary(o => $"transforms.{o[0]}", o => o[1]);
        properties["transforms"] = string.Join(',', options.Select(o => o[0]).Distinct());
        properties["predicates"] = "gone,other";
        properties["predicates.gone.type"] = "RecordIsTombstone";
        properties["predicates.other.type"] = "TopicNameMatches";
        properties["predicates.other.pattern"] = "b";
        var row = TransformChain.Of(properties, _ => { })!.Locate(new ConnectRecord("a"), out var obstacle);
        Assert.Equal(expected, obstacle ?? $"in {row.Topic}");
    }
}
