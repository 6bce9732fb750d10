using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using static Millrace.Unit.Connect.Pipelines.Rules.RuledTable;

namespace Millrace.Unit.Connect.Pipelines.Rules;

public sealed class PseudonymTests
{
    /// <summary>From 'openssl dgst -sha256 -hmac' with the secret.</summary>
    private const string OfAnn = "61bfb7a5d2485cfedfd183a7bb5c7ae2985b593a098c6119ffc25bf0800766b6";
    private const string OfBob = "be90b97fc10555874c5fdfdaea069ace0a1b33f470db33f8be8d36c3dfdcd915";

    private readonly RuledTable _people =
        new("people", hasKey: true, "name text!", "born date!", "notes jsonb", "visits integer");

    [Fact]
    public async Task AKeyIsHiddenAlsoInTheHeadersOfItsChange()
    {
        var plan = _people.PlanOf(["people.name:hmac"]);
        _people.Source.Insert("Ann", "1990-05-17");

        var halves = await _people.ApplyAsync(plan, _people.Source.Update("Ann", "name", "Bob"));

        var (delete, create) = (halves[0].Entry!, halves[1].Entry!);
        Assert.Equal((OfAnn, OfBob), ($"{KeyOf(delete)?["name"]}", $"{KeyOf(create)?["name"]}"));
        Assert.Contains(OfBob, HeaderOf(delete, "__debezium.newkey"));
        Assert.Contains(OfAnn, HeaderOf(create, "__debezium.oldkey"));
        Assert.DoesNotMatch("Ann|Bob", TextOf(delete) + TextOf(create));
    }

    [Fact]
    public async Task OnlyTheClearColumnsKeepTheSourcesText()
    {
        var plan = _people.PlanOf(["people.born:year", "people.notes:mask $.phone"]);

        var row = await _people.WrittenAsync(plan, _people.Source.Insert("Ann", "1990-05-17", """{"phone": 1}""", "3"));

        const int DaysUntil1990 = 7305;
        Assert.Equal(
            $$"""{"name":"Ann","born":{{DaysUntil1990}},"notes":"{\u0022phone\u0022: \u0022***\u0022}","visits":3}""",
            ValueOf(row)?["after"]?.ToJsonString());
        Assert.Equal([false, true, true, false], row.Row!.Definition.RowTypes.Select(type => type.Length == 0));
        Assert.DoesNotContain("1990-05-17", Encoding.UTF8.GetString(row.Row.Value.Span));
    }

    [Fact]
    public async Task AShiftKeepsIntervalsAndLeavesTheFillerOfAnOldRow()
    {
        var plan = _people.PlanOf(["people.born:shift by name"]);

        var first = await _people.WrittenAsync(plan, _people.Source.Insert("Ann", "1970-01-01"));
        var later = await _people.WrittenAsync(plan, _people.Source.Update("Ann", "born", "1970-01-11"));
        var delete = await _people.WrittenAsync(plan, _people.Source.Delete("Ann"));

        Assert.InRange(BornOf(first, "after"), -365, -1);
        Assert.Equal(10, BornOf(later, "after") - BornOf(first, "after"));
        Assert.Equal(0, BornOf(delete, "before"));
    }

    [Fact]
    public async Task ADateThatTheSourceHasSentIsNoFiller()
    {
        var visits = new RuledTable("visits", hasKey: false, "name text!", "born date!");
        var plan = visits.PlanOf(["visits.born:shift by name"]);
        var insert = await visits.WrittenAsync(plan, visits.Source.Insert("Ann", "1970-01-01"));

        var delete = new PlanRunner().Apply(plan, (await visits.EntriesOfAsync(visits.Source.Delete("Ann")))[0]).Entry!;

        Assert.Equal(BornOf(insert, "after"), BornOf(delete, "before"));
    }

    [Fact]
    public async Task AValueThatAnUpdateLacksStaysUnchanged()
    {
        var plan = _people.PlanOf(["people.notes:mask $.phone"]);
        _people.Source.Insert("Ann", "1990-05-17", "{}");

        var update = await _people.WrittenAsync(plan, _people.Source.Update("Ann", "visits", "1", omitted: "notes"));

        Assert.Equal("""["notes"]""", HeaderOf(update, ChangeReader.UnchangedHeader));
        Assert.Equal("__debezium_unavailable_value", $"{ValueOf(update)?["after"]?["notes"]}");
    }

    [Fact]
    public async Task ARefusalQuotesNoHiddenValue()
    {
        var plan = _people.PlanOf(
            ["people.name:hmac", "people.notes:mask $.phone"], casts: ["column people.visits to boolean"]);

        var ofMask = await RefusalAsync(_people.Source.Insert("Ann", "1990-05-17", "{Ann"));
        var ofCast = await RefusalAsync(_people.Source.Insert("Ann", "1990-05-17", null, "7"));

        Assert.Contains("people.notes has a value", ofMask);
        Assert.Contains(OfAnn, ofCast);
        Assert.DoesNotContain("Ann", ofMask + ofCast);

        async Task<string> RefusalAsync(RowChange change) =>
            $"{await Assert.ThrowsAsync<TableRefusedException>(() => _people.ApplyAsync(plan, change))}";
    }

    [Fact]
    public async Task ATombstoneLosesTheApplicationsContextToo()
    {
        var plan = _people.PlanOf(["people.born:year"]);
        _people.Source.Insert("Ann", "1990-05-17");
        var delete = (await _people.EntriesOfAsync(_people.Source.Delete("Ann")))[0].Row!;
        var tombstone = new ChangeEntry(
            _people.Names, delete with { Value = default, Headers = [new(ContextHeaders.Context, [.. "Ann"u8])] });

        foreach (var entry in new[] { tombstone, tombstone with { Record = tombstone.Record } })
            Assert.Empty(new PlanRunner().Apply(plan, entry).Entry!.Record.Headers);
    }

    [Fact]
    public async Task AChangeWithoutAKeyLeavesTheSchemaOfLaterKeys()
    {
        var accounts = new RuledTable("accounts", hasKey: true, "id integer!");
        var (plan, runner) = (accounts.PlanOf(["accounts.id:hmac"]), new PlanRunner());
        var insert = Assert.Single(await accounts.EntriesOfAsync(accounts.Source.Insert("1")));

        runner.Apply(plan, new ChangeEntry(accounts.Names, insert.Row! with { Key = default }));

        Assert.Equal(TextOf(new PlanRunner().Apply(plan, insert).Entry), TextOf(runner.Apply(plan, insert).Entry));
    }

    [Fact]
    public async Task ATableWithoutHiddenColumnsIsNotRewritten()
    {
        var entry = Assert.Single(await _people.EntriesOfAsync(_people.Source.Insert("Ann", "1990-05-17")));
        var plan = _people.PlanOf(["others.name:hmac"]);

        Assert.Same(entry, new PlanRunner().Apply(plan, entry).Entry);
        Assert.True(plan.KeepsSourceValues);
    }

    private static int BornOf(ChangeEntry entry, string row) => (int)ValueOf(entry)![row]!["born"]!;
}
