using System.Text;
using Millrace.Base.Config;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class PseudonymRuleTests
{
    private static readonly TableDefinition Visits = new("public", "visits",
        [new(1, "day", "date"), new(2, "mrn", "text"), new(3, "fee", "numeric")], ["day"])
    {
        Id = "7",
        Parts = [new("f1", "CONSTRAINT", "fk", "") { Columns = [2], Parent = new("public", "patients", ["mrn"], "") }],
    };

    [Theory]
    [InlineData("visits.day:year", "would merge rows")]
    [InlineData("visits.day:shift by mrn", "could merge rows")]
    [InlineData("visits.day:shift by nobody", "named nobody")]
    [InlineData("visits.day:hmac", "hmac needs text")]
    [InlineData("visits.mrn:mask $.a", "paths need json")]
    [InlineData("patients.mrn:hmac", "public.patients.mrn passes its values")]
    public void WhatCannotBeKeptIsRefused(string rule, string reason) =>
        Assert.Contains(reason, Assert.Single(RulesOf(rule).ObstaclesOf(Visits)));

    [Fact]
    public void TheConstantOfANewColumnIsLeftToACopy()
    {
        var added = new ColumnDefinition(4, "name", "text") { Default = "'Ann'", Fill = "Ann", IsFilled = true };
        var migration = new Migration("PostgreSQL", Visits, Visits with { Columns = [.. Visits.Columns, added] });
        var rules = RulesOf("*.name:hmac");

        Assert.DoesNotContain("Ann", rules.Apply(migration).ToJson());
        Assert.True(rules.Rewrites(migration));
    }

    [Theory]
    [InlineData("7", "stays", "mrn", "has become")]
    [InlineData("7", "visits", "person", "has become")]
    [InlineData("8", "visits", "person", "may have become")]
    [InlineData("8", "backup", "mrn", "may be copied")]
    public void AColumnCannotEscapeItsRuleInAGap(string id, string table, string column, string reason)
    {
        var guard = new PseudonymGuard(RulesOf("visits.mrn:hmac"), "research");
        var later = Visits with { Id = id, Name = table, Columns = [Visits.Columns[0], new(2, column, "text")] };

        Assert.Null(guard.Check(new Migration("PostgreSQL", null, Visits)));
        Assert.Contains(reason, guard.Check(new Migration("PostgreSQL", null, later))?.Message);
    }

    [Fact]
    public void ATargetGetsNoStatementThatNamesAHiddenColumn()
    {
        var table = Visits with { Id = null, Parts = null };
        var rules = RulesOf("visits.mrn:hmac");

        Assert.Null(StatementOf("ALTER TABLE visits ALTER `MRN` SET DEFAULT 'Ann'"));
        Assert.NotNull(StatementOf("ALTER TABLE visits ALTER fee SET DEFAULT 1"));

        string? StatementOf(string sql) =>
            rules.Apply(new Migration("MySQL", table, table) { Statement = sql }).Statement;
    }

    [Theory]
    [InlineData("$.a.b", """{"a":[{"b":1,"c":1.10},[{"b":[2]}]]}""", """{"a":[{"b":"***","c":1.10},[{"b":"***"}]]}""")]
    [InlineData("$.a", """{"a":1,"\u0061":2}""", """{"a":"***","a":"***"}""")]
    [InlineData("$.*.b $.c", """{"x":{"b":1},"c":{},"b":2}""", """{"x":{"b":"***"},"c":"***","b":2}""")]
    public void APathMasksEachOfItsValues(string paths, string document, string expected)
    {
        var masked = new JsonMask(paths).Apply(Encoding.UTF8.GetBytes(document));

        Assert.Equal(expected, $"{masked}".Replace(" ", ""));
    }

    [Fact]
    public void AKeyWithoutColumnsPassesOnlyIfItIsBlank()
    {
        const string OfTruncate = """{"schema":null,"payload":null}""", OfMigration = OfTruncate + " ";
        var pseudonyms = new TablePseudonyms(RulesOf("*.mrn:hmac"), () => new(new byte[32]), Visits.FullName);

        Assert.Equal(OfTruncate, Apply(OfTruncate));
        Assert.Equal(OfMigration, Apply(OfMigration));
        Assert.Throws<TableRefusedException>(() => Apply("""{"schema":null,"payload":"Ann"}"""));

        string Apply(string key)
        {
            var record = new ReadRecord(0, 0, default, Encoding.UTF8.GetBytes(key), null, []);
            var entry = new ChangeEntry(new(Visits.FullName, Visits.Schema, Visits.Name, "topic"), "topic", record);
            return Encoding.UTF8.GetString(new PlanRunner().Rewrite(entry, pseudonyms.Apply).Record.KeyBytes.Own.Span);
        }
    }

    [Fact]
    public void AKeyInThePlaceOfAReferenceIsNotRepeated() => Assert.DoesNotContain("0123",
        Assert.Throws<ConnectorException>(() => new PipelineRequest { PseudonymKey = "0123" }.Check()).Message);

    [Fact]
    public void APlanSaysWhatItPublishes() => Assert.StartsWith("this publishes the clear values of a.b",
        Assert.Single(PseudonymOptions.Publications(new PipelineRequest { Mask = ["a.b"] }, new PipelineRequest())));

    [Theory]
    [InlineData("0.6", "", "", false)]
    [InlineData("0.7", "", "", true)]
    [InlineData("0.7", "--include-columns", "visits.bed", false)]
    [InlineData("0.7", "--include-columns", "visits.*", false)]
    [InlineData("0.7", "--include-columns", "other.bed", true)]
    [InlineData("0.7", "--pseudonym", "visits.day:shift by mrn", true)]
    [InlineData("0.7", "--mask", "visits.bed", true)]
    [InlineData("0.7", "--allow-columns", "*.*", false)]
    [InlineData("0.7", "--remove-pseudonym", "visits.mrn", false)]
    public void OnlyADecisionPublishesANewColumn(string defaults, string option, string value, bool isWithheld)
    {
        var created = Changed(new(new(""), new("")), new PipelineRequest { Pseudonym = ["visits.mrn:hmac"] }, Visits);
        var request = PipelineOption.Find(option)?.AddTo(new(), value) ?? new PipelineRequest();
        var later = Visits with { Columns = [.. Visits.Columns, new(4, "bed", "text")] };

        var rules = new PseudonymRules(PipelineDefinition.Parse(Changed(created, request, later).Encode()));

        Assert.Equal(isWithheld, rules.Excludes(Visits.FullName, "bed"));
        Assert.False(rules.Excludes(Visits.FullName, "fee") || rules.Excludes("public.other", "bed"));

        PipelineDefinition Changed(PipelineDefinition stored, PipelineRequest change, TableDefinition table) =>
            NewColumns.Decide(stored.With(change), new(stored), change, Compatibility.Find(defaults)!, [table]);
    }

    [Theory]
    [InlineData("visits", "person", "fee", "bed", "--pseudonym public.visits.person:hmac")]
    [InlineData("visits", "mrn", "price", "bed", "--include-columns public.visits.price")]
    [InlineData("stays", "mrn", "fee", "bed", "--include-columns public.visits.bed")]
    [InlineData("visits", "mrn", "fee", "place", null)]
    public void ARenameNeitherDropsNorPublishesAColumn(string table, string mrn, string fee, string bed, string? fix)
    {
        var rules = new PseudonymRules(new PipelineRequest { Pseudonym = ["*.mrn:hmac"] })
        {
            Decided = new Dictionary<string, string[]> { [Visits.FullName] = ["day", "mrn", "fee"] },
        };
        var before = Visits with { Columns = [.. Visits.Columns, new(4, "bed", "text")] };
        var after = before with
        {
            Name = table,
            Columns = [Visits.Columns[0], new(2, mrn, "text"), new(3, fee, "numeric"), new(4, bed, "text")],
        };
        var guard = new PseudonymGuard(rules, "research");

        Assert.Null(guard.Check(new Migration("PostgreSQL", null, before)));
        Assert.Equal(fix, guard.Check(new("PostgreSQL", before, after))?.Remedy?.Commands[0].Options[0].ToString());
    }

    private static PseudonymRules RulesOf(string rule) => new(new PipelineRequest { Pseudonym = [rule] });
}
