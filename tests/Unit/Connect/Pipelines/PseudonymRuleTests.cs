using System.Text;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;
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
    [InlineData("visits.fee:hmac", "hmac needs text")]
    [InlineData("visits.mrn:mask $.a", "paths need json")]
    [InlineData("patients.mrn:hmac", "has the values of public.patients.mrn")]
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
    [InlineData("8", "backup", "mrn", "may be a copy")]
    public void AColumnCannotEscapeItsRuleInAGap(string id, string table, string column, string reason)
    {
        var guard = new PseudonymGuard(RulesOf("visits.mrn:hmac"), "research");
        var later = Visits with { Id = id, Name = table, Columns = [Visits.Columns[0], new(2, column, "text")] };

        Assert.Null(guard.Check(new Migration("PostgreSQL", null, Visits)));
        Assert.Contains(reason, guard.Check(new Migration("PostgreSQL", null, later))?.Message);
    }

    [Theory]
    [InlineData("$.a.b", """{"a":[{"b":1,"c":1.10},[{"b":[2]}]]}""", """{"a":[{"b":"***","c":1.10},[{"b":"***"}]]}""")]
    [InlineData("$.a", """{"a":1,"\u0061":2}""", """{"a":"***","a":"***"}""")]
    [InlineData("$.*.b $.c", """{"x":{"b":1},"c":{},"b":2}""", """{"x":{"b":"***"},"c":"***","b":2}""")]
    public void APathMasksEachOfItsValues(string paths, string document, string expected)
    {
        var output = new JsonOutput();
        new JsonMask(paths).Write(document, output);

        Assert.Equal(expected, Encoding.UTF8.GetString(output.Written).Replace(" ", ""));
    }

    [Fact]
    public void OnlyADateThatTheSourceHasNotSentIsAFiller()
    {
        var row = Schema.Struct("row", null, new Field("sent", Schema.Int32), new Field("unsent", Schema.Int32));
        var value = new JsonOutput();
        value.Raw((byte)'d');
        var place = Cell.Begin(value);
        Cell.Write(CellKind.TextAndLiteral, [], value);
        Cell.Write(CellKind.Literal, "0"u8, value);
        Cell.End(place, CellKind.Row, value);
        var stored = new StoredRow(null!, default, default, value.ToArray(), [], null!) { Time = default };

        Assert.False(new OldRow(Key: null, stored).IsFiller(row, "sent", isZero: true));
        Assert.True(new OldRow(Key: null, stored).IsFiller(row, "unsent", isZero: false));
        Assert.True(new OldRow(Key: null, Stored: null).IsFiller(row, "unsent", isZero: true));
        Assert.False(new OldRow(Key: row, Stored: null).IsFiller(row, "sent", isZero: true));
    }

    [Fact]
    public void AKeyWithoutColumnsPassesOnlyIfItIsBlank()
    {
        const string OfTruncate = """{"schema":null,"payload":null}""", OfMigration = OfTruncate + " ";
        var events = new PseudonymEvents(RulesOf("*.mrn:hmac"), new PseudonymKey(new byte[32]));

        Assert.Equal(OfTruncate, Apply(OfTruncate));
        Assert.Equal(OfMigration, Apply(OfMigration));
        Assert.Throws<TableRefusedException>(() => Apply("""{"schema":null,"payload":"Ann"}"""));

        string Apply(string key)
        {
            var record = new ReadRecord(0, 0, default, Encoding.UTF8.GetBytes(key), null, []);
            return Encoding.UTF8.GetString(events.Apply(Visits.FullName, record).KeyBytes.Own.Span);
        }
    }

    [Fact]
    public void AKeyInThePlaceOfAReferenceIsNotRepeated() => Assert.DoesNotContain("0123",
        Assert.Throws<ConnectorException>(() => new PipelineRequest { PseudonymKey = "0123" }.Check()).Message);

    [Fact]
    public void APlanSaysWhatItPublishes() => Assert.StartsWith("this publishes the clear values of a.b",
        Assert.Single(PseudonymOptions.Publications(new PipelineRequest { Mask = ["a.b"] }, new PipelineRequest())));

    private static PseudonymRules RulesOf(string rule) => new(new PipelineRequest { Pseudonym = [rule] });
}
