using System.Text.Json;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Unit.Streams;

/// <summary>Which reads of a snapshot repeat rows of a stream.</summary>
public sealed class StreamHistoryTests : IDisposable
{
    private const string Insert = "false", Read = "true", Last = "last", Incremental = "incremental";
    private const int Many = 3 * KeySample.MaxKeys;

    private readonly StateStore _store = StateStore.Temporary(Path.GetTempPath(), new StateLimits());
    private readonly RowDecoder _decoder;
    private StreamHistory _history;

    public StreamHistoryTests()
    {
        var entry = new CatalogEntry(
            "s", ObjectKind.Stream, "CREATE STREAM s (id int) WITH (format = 'debezium-json')", "s");
        _decoder = new RowDecoder(Catalog.Empty.With("s", entry).RelationOf(entry), [0]);
        _history = new StreamHistory(_store.Table(2), "s");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(Many)]
    public void AnInterruptedFirstSnapshotRepeatsNothing(int rows)
    {
        Assert.Equal(0, Repeats(Read, 0, rows));
        Restart();
        Assert.Equal(0, Repeats(Insert, 10 * rows, rows));
        Assert.Equal(0, Repeats(Incremental, rows, rows));
    }

    [Theory]
    [InlineData(Read, Read, 3)]
    [InlineData(Insert, Read, 3)]
    [InlineData(Incremental, Incremental, 3)]
    [InlineData(Read, Read, Many)]
    [InlineData(Incremental, Incremental, Many)]
    public void ASecondReadIsNoticedAfterARestart(string first, string second, int rows)
    {
        Assert.Equal(0, Repeats(first, 0, rows));
        Restart();
        Assert.InRange(Repeats(second, 0, rows), Math.Min(rows, KeySample.MaxKeys / 4), KeySample.MaxKeys);
    }

    [Fact]
    public void AnAddedTableRepeatsOnlyTheRowsThatWereInsertedBeforeItsRead()
    {
        Repeats(Insert, Many, 2);
        Assert.Equal(0, Repeats(Incremental, 0, Many));
        Assert.Equal(2, Repeats(Incremental, Many, 10));
    }

    [Theory]
    [InlineData(Read)]
    [InlineData(Insert)]
    public void EachRowThatIsReadAgainOfALargeTableIsNoticed(string first)
    {
        Repeats(first, 0, Many);
        if (first == Read)
            Assert.False(IsRepeated(Last, Many));
        Assert.Equal(10, Repeats(Incremental, 0, 10));
    }

    [Fact]
    public void ALaterReadOfNewRowsOfASmallTableRepeatsNothing()
    {
        Assert.False(IsRepeated(Last, 1));
        Assert.False(IsRepeated(Incremental, 2));
    }

    [Fact]
    public void ASnapshotsEndSaysNothingAboutOtherPartitionsAndTables()
    {
        Repeats(Read, 0, Many);
        Assert.False(IsRepeated(Last, Many));
        Assert.False(IsRepeated(Insert, Many + 1));
        Assert.False(IsRepeated(Read, Many + 2, partition: 1));
        Assert.False(IsRepeated(Last, 1, table: "other"));
    }

    [Fact]
    public void AKeyNeedNotBeUnique()
    {
        Assert.False(IsRepeated(Read, 1, key: "7"));
        Assert.False(IsRepeated(Last, 2, key: "7"));
    }

    [Fact]
    public void ATableWithoutAKeyCanHaveEqualRows()
    {
        Assert.False(IsRepeated(Read, 1, key: ""));
        Assert.False(IsRepeated(Last, 1, key: ""));
        Assert.True(IsRepeated(Last, 1, key: ""));
    }

    [Fact]
    public void AViewThatHasRowsFromBeforeItsHistoryTakesANewSnapshotForARepeat()
    {
        _history.Begin(continues: true);
        Assert.False(IsRepeated(Insert, 1));
        Assert.True(IsRepeated(Read, 2));
        Assert.True(IsRepeated(Incremental, 1));
    }

    [Theory]
    [InlineData(Read)]
    [InlineData(Insert)]
    public void AFirstSnapshotThatContinuesAfterAnUpgradeRepeatsNothing(string first)
    {
        _history.Begin(continues: true);
        Assert.Equal(0, Repeats(first, 0, Many));
        Assert.Equal(0, Repeats(Incremental, Many, Many));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    public void ABackfillOfOtherRowsThanTheInsertedOnesRepeatsNothing(string? key)
    {
        Assert.False(IsRepeated(Insert, 9, key: key));
        Assert.False(IsRepeated(Incremental, 1, key: key));
        Assert.False(IsRepeated(Read, 2, key: key));
        Assert.True(IsRepeated(Last, 9, key: key));
    }

    [Fact]
    public void ARestartDoesNotLoseTheHistory()
    {
        _history.Begin(continues: false);
        Restart();
        _history.Begin(continues: true);
        Assert.False(IsRepeated(Insert, 2));
        Assert.False(IsRepeated(Read, 1));
    }

    public void Dispose() => _store.Dispose();

    private void Restart() => _history = new StreamHistory(_store.Table(2), "s");

    private int Repeats(string marker, int firstId, int rows) =>
        Enumerable.Range(firstId, rows).Count(id => IsRepeated(marker, id));

    /// <param name="key">Null for the id, and empty for no key.</param>
    private bool IsRepeated(string marker, int id, int partition = 0, string table = "t", string? key = null)
    {
        var value = JsonSerializer.Serialize(
            new { op = marker == Insert ? "c" : "r", source = new { table, snapshot = marker }, after = new { id } });
        var row = new Datum[Source.WidthOf(_decoder.Relation)];
        var held = _decoder.Read(partition, ViewTests.RecordOf(value, key ?? $"{id}", null), row);
        Assert.Null(held.Dropped);
        return _history.Add(held.Arrival, partition);
    }
}
