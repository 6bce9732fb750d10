using Millrace.Configuration;
using Millrace.Pipelines.Control;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class TableSelectionTests
{
    private static readonly PipelineRequest Request = new("", "") { Tables = ["a*", "s.b,c"], Exclude = ["ax"] };

    [Theory]
    [InlineData("public.a", true)]
    [InlineData("public.a\nb", true)]
    [InlineData("public.ax", false)]
    [InlineData("public.ax\n", true)]
    [InlineData("s.b,c", true)]
    [InlineData("public.b,c", false)]
    public void ANameMayHaveAnyCharacter(string table, bool isIncluded)
    {
        var source = PipelineProperties.OfSource("shop", DatabaseUrl.Parse("source", "postgres://u@db/shop"), Request);
        Assert.Equal(isIncluded, new TableSelection(Plugins.All.Validate(source)).Includes(table));
    }

    [Fact]
    public void TheExpressionGrowsInProportionToTheRequest()
    {
        string[] names = [.. Enumerable.Range(0, 1000).Select(number => $"t{number}")];
        Assert.InRange(TableSelection.TablesOf(Request with { Tables = names, Exclude = names }).Length, 0, 30_000);
    }

    [Fact]
    public void TheListOfAnEarlierReleaseIsRecognized()
    {
        const string Excluded = @"(?!(?:[^.]+\.ax|[^.]+\.millrace_sink_offsets)$)";
        const string Stored = $@"{Excluded}[^.]+\.a.*,{Excluded}s\.b\,c";
        Assert.True(TableSelection.IsEarlierFormOf(Request, Stored));
        Assert.False(TableSelection.IsEarlierFormOf(Request with { Exclude = [] }, Stored));
        Assert.False(TableSelection.IsEarlierFormOf(Request with { Tables = ["a*"] }, Stored));
    }
}
