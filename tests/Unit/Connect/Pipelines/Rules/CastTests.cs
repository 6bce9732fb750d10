using System.Globalization;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using static Millrace.Unit.Connect.Pipelines.Rules.RuledTable;

namespace Millrace.Unit.Connect.Pipelines.Rules;

public sealed class CastTests
{
    private readonly RuledTable _prices =
        new("prices", hasKey: true, "id integer!", "amount numeric(6,2)", "code text");

    [Fact]
    public async Task AFilterTestsTheSourcesTypeAndTheTargetGetsTheCast()
    {
        var plan = _prices.PlanOf(
            where: "amount > 9", casts: ["column prices.amount to text", "column prices.code to bigint"]);

        var row = await _prices.WrittenAsync(plan, _prices.Source.Insert("1", "10.50", "42"));

        Assert.Equal("""{"id":1,"amount":"10.50","code":42}""", ValueOf(row)?["after"]?.ToJsonString());
        Assert.Equal(["int32", "string", "int64"],
            plan.Describe(_prices.Source.Described).Row?.Fields?.Select(it => it.Schema.Type));
    }

    [Fact]
    public async Task ADecimalBecomesTheNearestDouble()
    {
        var random = new Random(1);
        for (var scale = 0; scale <= 24; scale++)
        {
            var table = new RuledTable("t", hasKey: true, "id integer!", $"n numeric(38,{scale})");
            var plan = table.PlanOf(casts: ["column t.n to double"]);
            for (var digits = 1; digits <= 15; digits++)
            {
                var unscaled = random.NextInt64((long)Math.Pow(10, digits));
                var text = new decimal((int)unscaled, (int)(unscaled >> 32), 0, digits % 2 == 0, (byte)scale)
                    .ToString(CultureInfo.InvariantCulture);

                var row = await table.WrittenAsync(plan, table.Source.Insert($"{digits}", text));

                Assert.Equal(double.Parse(text, CultureInfo.InvariantCulture), (double)ValueOf(row)!["after"]!["n"]!);
            }
        }
    }

    [Fact]
    public async Task AVerbatimTextBecomesAValue()
    {
        var row = await _prices.WrittenAsync(
            _prices.PlanOf(casts: ["column prices.amount to text"]), _prices.Source.Insert("1", "NaN"));

        Assert.Equal("NaN", $"{ValueOf(row)?["after"]?["amount"]}");
        Assert.Null(HeaderOf(row, ChangeReader.VerbatimHeader));
    }

    [Fact]
    public async Task AValueThatAnUpdateLacksIsNotCast()
    {
        _prices.Source.Insert("1", "1.00", "42");

        var update = await _prices.WrittenAsync(
            _prices.PlanOf(casts: ["column prices.code to bigint"]),
            _prices.Source.Update("1", "amount", "2.00", omitted: "code"));

        Assert.Null(ValueOf(update)?["after"]?["code"]);
        Assert.Equal("""["code"]""", HeaderOf(update, ChangeReader.UnchangedHeader));
    }

    [Fact]
    public async Task AValueThatDoesNotFitStopsTheStreamButNotAResync()
    {
        var plan = _prices.PlanOf(casts: ["column prices.code to bigint"]);
        var change = _prices.Source.Insert("1", null, "x");

        var refusal = await Assert.ThrowsAsync<TableRefusedException>(() => _prices.ApplyAsync(plan, change));
        var marked = await _prices.WrittenAsync(plan with { MarksUnfit = true }, change);

        Assert.Contains("""{"id":1} of table public.prices: column code""", refusal.Message);
        Assert.True(new TypedChanges().Read(marked).IsUnfit);
    }
}
