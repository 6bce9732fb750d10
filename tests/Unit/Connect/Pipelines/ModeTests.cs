using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Rules.Modes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class ModeTests
{
    private static readonly RowVersion Latest = new([Value.Of("old")], FromMicros: 100) { Change = new(100, 7) };

    [Theory]
    [InlineData(200, 8, 200, false)] // a later transaction
    [InlineData(100, 8, 100, false)] // the same transaction
    [InlineData(200, 1, 200, false)] // a new journal
    [InlineData(50, 8, 101, true)] // the source's clock has gone back
    public void AChangeBeginsAVersion(long commit, long offset, long start, bool isUncertain)
    {
        var next = new RowVersion([], commit) { Change = new(commit, offset) }.After(Latest);

        Assert.NotNull(next);
        Assert.Equal((start, isUncertain), (next.FromMicros, next.IsUncertain));
    }

    /// <summary>The last statement has begun before the others, and has waited for their locks.</summary>
    [Fact]
    public void WholeSecondsKeepTransactionsApartAlsoInAReplay()
    {
        RowVersion[] changes = [Of(200, 8, "0-1-5"), Of(200, 9, "0-1-6"), Of(300, 10, "0-1-6"), Of(100, 11, "0-1-7")];
        var (latest, starts) = (Latest, new List<long>());
        foreach (var change in changes)
        {
            latest = change.After(latest) ?? throw new InvalidOperationException("The change is lost.");
            latest = latest with { Change = ChangeId.Parse($"{latest.Change}") };
            starts.Add(latest.FromMicros);
        }

        Assert.Equal([200, 201, 201, 202], starts);
        Assert.All(changes, change => Assert.Null(change.After(latest)));

        static RowVersion Of(long time, long offset, string transaction) =>
            new([], time) { Change = new(time, offset) { Transaction = transaction } };
    }

    [Fact]
    public void AReplayAddsNothingAlsoAfterACopy()
    {
        var copied = new RowVersion([Value.Of("found")], FromMicros: 300).After(Latest);

        Assert.Null(Latest.After(Latest));
        Assert.Null(Latest.After(copied));
    }

    [Fact]
    public void ADeletionHasTheLastValues()
    {
        var deletion = new RowVersion([], FromMicros: 200) { IsDeleted = true };

        Assert.Same(Latest.Values, deletion.After(Latest)?.Values);
        Assert.Null(deletion.After(deletion.After(Latest)));
        Assert.Null(deletion.After(null));
    }

    [Theory]
    [InlineData(150, 8, true, "filled", false)]
    [InlineData(150, 8, false, "filled", true)]
    [InlineData(90, 6, false, "old", false)] // the row has changed since the migration
    [InlineData(150, 6, true, "old", true)] // the time and the offset disagree about that
    [InlineData(250, 10, false, "old", false)] // the migration follows the deletion
    public void ADeletionMakesUpForAMigration(long commit, long offset, bool areKnown, string value, bool isUncertain)
    {
        var missed = new MissedValues(new ChangeId(commit, offset), [Value.Of("filled")]) { AreKnown = areKnown };

        var deletion = missed.Correct(Latest with { IsDeleted = true, Change = new(200, 9) }, Latest);

        Assert.Equal(value, deletion.Values[0].Text);
        Assert.Equal(isUncertain, deletion.IsUncertain);
    }

    [Fact]
    public void DroppedColumnsStayAndOnlyWiderTypesFit()
    {
        var kept = Of("id integer", "gone text");

        Assert.Equal(Of("id bigint", "gone text", "b text").Columns, kept.With(Of("id bigint", "b text")).Columns);
        Assert.Null(kept.ConflictWith(Of("id bigint")));
        Assert.NotNull(kept.ConflictWith(Of("id smallint")));
        Assert.NotNull(kept.ConflictWith(kept with { Key = ["gone"] }));

        static RetainedColumns Of(params string[] columns) =>
            new([.. columns.Select(it => it.Split(' ')).Select(it => new RetainedColumn(it[0], it[1], ""))], ["id"]);
    }

    [Theory]
    [InlineData("numeric(8,2)", "numeric(10,4)", true)]
    [InlineData("numeric(8,2)", "numeric", true)]
    [InlineData("numeric(8,2)", "numeric(9,4)", false)]
    [InlineData("timestamp(0) without time zone", "timestamp without time zone", true)]
    [InlineData("timestamp(0) without time zone", "timestamp(6) with time zone", false)]
    [InlineData("datetime", "datetime(3)", true)]
    public void MoreDigitsFitOutsideTheKey(string before, string after, bool fits)
    {
        Assert.Equal(fits, Of(before, "id").ConflictWith(Of(after, "id")) is null);
        Assert.NotNull(Of(after, "id").ConflictWith(Of(before, "id")));
        Assert.NotNull(Of(before, "v").ConflictWith(Of(after, "v")));

        static RetainedColumns Of(string type, string key) => new([new RetainedColumn("v", type, "")], [key]);
    }

    [Theory]
    [InlineData("v1", "w1", "")]
    [InlineData("v1", "v2", "")]
    [InlineData("v1", "w1 v2", "w")]
    [InlineData("w1 v2", "w1 v2", "")]
    [InlineData("v1 w1", "w1 v2", "v_former")]
    [InlineData("v1 w2", "w1 v2", "v_former w_former")]
    public void ARenamedColumnMakesWayForItsNamesake(string kept, string later, string expected)
    {
        var displaced = DisplacedColumn.AllOf(Of(kept), Of(later), []);

        Assert.Equal(expected, string.Join(' ', displaced.Select(it => it.InTarget)));

        static RetainedColumns Of(string columns) =>
            new([.. columns.Split(' ').Select(it => new RetainedColumn(it[..1], "text", "") { Origin = it[1..] })], []);
    }

    [Fact]
    public void ANameIsSeenReusedInALaterCopyWithoutLastingIds()
    {
        var rename = new Migration("mysql", Table("v"), Table("w"));
        var addition = new Migration("mysql", Table("w"), Table("w", "v"));
        var kept = DisplacedColumn.WithSuccessors(Of("v"), Of("w"), [rename]).With(Of("w"));

        Assert.Empty(DisplacedColumn.AllOf(kept, Of("v"), [new Migration("mysql", Table("w"), Table("v"))]));
        var reused = Assert.Single(DisplacedColumn.AllOf(kept, Of("w", "v"), [addition]));
        Assert.Equal(("v", "w"), (reused.Name, reused.InSource));

        static RetainedColumns Of(params string[] names) =>
            new([.. names.Select(it => new RetainedColumn(it, "text", ""))], []);

        static TableDefinition Table(params string[] names) =>
            new("shop", "t", [.. names.Select((name, i) => new ColumnDefinition(i + 1, name, "text"))], []);
    }

    [Theory]
    [InlineData("int32", "Date", "1969-12-31", "-1")]
    [InlineData("int64", "MicroTimestamp", "1970-01-01T00:00:01.000002Z", "1000002")]
    [InlineData("string", "ZonedTimestamp", "2020-01-02 03:04:05+02", "2020-01-02T01:04:05Z")]
    [InlineData("string", "ZonedTimestamp", "2020-01-02T03:04:05", "2020-01-02T03:04:05Z")]
    public void AStoredTimeBecomesItsField(string type, string name, string stored, string expected)
    {
        var schema = new Schema(type).Named($"io.debezium.time.{name}");

        Assert.Equal(expected, StoredFields.Read(schema, StoredValue.Of(Value.Of(stored))).Text);
    }

    [Theory]
    [InlineData("{{1},{2}}")]
    [InlineData("[0:0]={7}")]
    public void WhatNoFieldHoldsStaysVerbatim(string stored) => Assert.Equal(
        stored, StoredFields.Read(Schema.ArrayOf(Schema.Int32), StoredValue.Of(Value.Of(stored))).Verbatim);
}
