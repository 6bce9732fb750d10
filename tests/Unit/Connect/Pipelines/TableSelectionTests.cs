using Millrace.Configuration;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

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
        var source = SourceProperties.Of(
            Plugins.All, "shop", DatabaseUrl.OfSource(Plugins.All, "postgres://u@db/shop"), Request);
        Assert.Equal(isIncluded, new TableSelection(Plugins.All.Validate(source)).Includes(table));
    }

    [Fact]
    public void TheExpressionGrowsInProportionToTheRequest()
    {
        string[] names = [.. Enumerable.Range(0, 1000).Select(number => $"t{number}")];
        Assert.InRange(TableSelection.OfTables(names, names).Length, 0, 30_000);
    }

    [Fact]
    public void TheListOfAnEarlierReleaseIsRecognized()
    {
        const string Excluded = @"(?!(?:[^.]+\.ax|[^.]+\.millrace_sink_offsets)$)";
        const string Stored = $@"{Excluded}[^.]+\.a.*,{Excluded}s\.b\,c";
        Assert.Equal(Request.Tables, TableSelection.TablesIn(Stored)?.Tables);
        Assert.Equal(Request.Exclude, TableSelection.TablesIn(Stored)?.Excluded);
        Assert.Null(TableSelection.TablesIn($"{Stored},public.docs"));
    }

    [Fact]
    public void AnyNameSelectsItselfAndIsReadBack()
    {
        var random = new Random(1);
        var scheme = Plugins.All.SourceOf("postgres://");
        for (var round = 0; round < 300; round++)
        {
            string[] names =
                [.. "abc".Select(first => $"s.{first}" + random.GetString("Qu.,|\\()[]{}$^#& \n\u00a0é", 4))];
            var request =
                new PipelineRequest { Tables = names[..2], Exclude = names[2..], Mask = [.. names.Select(Column)] };
            var capture = SourceProperties.OfSelection(scheme, request);
            var selection = new TableSelection(capture);
            var read = PipelineDefinition.Of(new Dictionary<string, string>(), capture);

            Assert.Equal([true, true, false], names.Select(selection.Includes));
            Assert.All(names, name => Assert.True(selection.Masks(name, name), name));
            Assert.Equal(names.Concat(request.Mask), read.Tables.Concat(read.Exclude).Concat(read.Mask));
        }

        static string Column(string name) => $"{name}.{name}";
    }
}
