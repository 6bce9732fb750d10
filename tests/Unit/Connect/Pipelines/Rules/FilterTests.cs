using System.Globalization;
using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Rules;
using Millrace.Schemas.Changes;
using static Millrace.Unit.Connect.Pipelines.Rules.RuledTable;

namespace Millrace.Unit.Connect.Pipelines.Rules;

public sealed class FilterTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 5)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task TheTargetHasExactlyTheRowsThatPass(int seed)
    {
        var (random, source) = (new Random(seed), new Dictionary<int, int?>());
        var table = new RuledTable("t", hasKey: true, "id integer!", "n integer");
        var plan = table.PlanOf(where: "n > 5");
        await using var target = new MemoryTable(table.Names.Topic);
        for (var step = 0; step < 100; step++)
        {
            var (id, other) = (random.Next(8), random.Next(8));
            int? n = random.Next(5) == 0 ? null : random.Next(10);
            RowChange change;
            if (source.TryAdd(id, n))
                change = table.Source.Insert($"{id}", n?.ToString(CultureInfo.InvariantCulture));
            else if (random.Next(4) == 0 && source.Remove(id))
                change = table.Source.Delete($"{id}");
            else if (random.Next(3) == 0 && source.TryAdd(other, source[id]) && source.Remove(id))
                change = table.Source.Update($"{id}", "id", $"{other}");
            else
                change = table.Source.Update($"{id}", "n", (source[id] = n)?.ToString(CultureInfo.InvariantCulture));

            var written = (await table.ApplyAsync(plan, change)).Select(it => it.Entry).OfType<ChangeEntry>().ToList();
            await target.WriteAsync(written, TestContext.Current.CancellationToken);

            Assert.DoesNotContain(written,
                it => it.Record.Headers.Any(header => header.Key.EndsWith("key", StringComparison.Ordinal)));
            Assert.Equal(source.Where(it => it.Value > 5).Select(it => $"{it.Key} {it.Value}").Order(),
                target.Lines("id", "n"));
        }
    }

    [Fact]
    public async Task TheDeleteOfARowThatLeavesKeepsItsVerbatimValues()
    {
        var table = new RuledTable("t", hasKey: true, "id integer!", "n integer", "amount numeric(6,2)!");
        table.Source.Insert("1", "7", "NaN");

        var delete = await table.WrittenAsync(table.PlanOf(where: "n > 5"), table.Source.Update("1", "n", "1"));

        Assert.Equal("""{"amount":"NaN"}""", HeaderOf(delete, ChangeReader.VerbatimHeader));
    }

    [Theory]
    [InlineData("7", "8", "u")]
    [InlineData("7", "1", "d")]
    [InlineData("1", "7", "c")]
    [InlineData("1", "2", null)]
    public async Task WithoutAKeyBothRowsDecide(string before, string after, string? operation)
    {
        var table = new RuledTable("t", hasKey: false, "id integer", "n integer");
        table.Source.Insert("1", before);

        var (_, entry) = Assert.Single(
            await table.ApplyAsync(table.PlanOf(where: "n > 5"), table.Source.Update("1", "n", after)));

        Assert.Equal(operation, entry is null ? null : $"{ValueOf(entry)?["op"]}");
    }

    [Theory]
    [InlineData("id > 0", nameof(RuleOutcome.Write))]
    [InlineData("n > 5", nameof(RuleOutcome.WriteIfStored))]
    [InlineData("n < 5", nameof(RuleOutcome.Write))]
    [InlineData("body = 'a'", nameof(RuleOutcome.Copy))]
    public async Task AnUpdateThatLacksAValueNeedsItsRow(string where, string expected)
    {
        var table = new RuledTable("t", hasKey: true, "id integer!", "n integer", "body text");
        table.Source.Insert("1", "1", "a");

        var results = await table.ApplyAsync(
            table.PlanOf(where: where), table.Source.Update("1", "n", "7", omitted: "body"));

        Assert.Equal(expected, $"{Assert.Single(results).Outcome}");
    }
}
