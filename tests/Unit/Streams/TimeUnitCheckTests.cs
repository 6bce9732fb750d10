using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Unit.Streams;

/// <summary>Which values show that a number without a schema is read in the wrong unit.</summary>
public sealed class TimeUnitCheckTests
{
    private const string Plain = "json", Events = "debezium-json";

    // The start of 2024.
    private const string Seconds = "1704067200", Millis = Seconds + "000", Micros = Millis + "000";

    [Theory]
    [InlineData(Events, "timestamp", Millis, true)]
    [InlineData(Events, "timestamp", Micros, false)]
    [InlineData(Events, "timestamp(3)", Millis, false)]
    [InlineData(Events, "timestamp", "0", false)]
    [InlineData(Events, "time", "36000000", true)]
    [InlineData(Events, "time", "36000000000", false)]
    [InlineData(Events, "time(3)", "36000000", false)]
    [InlineData(Plain, "timestamptz", Seconds, true)]
    [InlineData(Plain, "timestamptz", Millis, false)]
    [InlineData(Plain, "timestamp", "1500", false)]
    [InlineData(Plain, "timestamp", "\"1970-01-20 10:00:00\"", false)]
    [InlineData(Plain, "bigint", Seconds, false)]
    public void OnlyANumberThatFitsALargerUnitIsSuspect(string format, string type, string value, bool isSuspect) =>
        Assert.Equal(isSuspect, IsSuspect(format, type, [value]));

    [Theory]
    [InlineData("time", "30000000", false)]
    [InlineData("timestamp", Millis, true)]
    public void OnlyATimestampMakesAViewUnhealthy(string type, string value, bool isWrong)
    {
        var decoder = DecoderOf(Events, type);
        var check = new TimeUnitCheck(decoder.Relation);
        var held = Decode(decoder, value);
        check.Add(held.Row, held.CountedTimes);
        Assert.NotNull(check.Suspect);
        Assert.Equal(isWrong, check.SuspectTimestamp is not null);
    }

    [Fact]
    public void ARareDateInJanuary1970IsNotSuspect()
    {
        Assert.False(IsSuspect(Events, "timestamp", [Micros, Millis]));
        Assert.False(IsSuspect(Events, "timestamp", [Millis, Micros]));
    }

    [Fact]
    public void AProducerThatChangesItsUnitIsSuspectAlsoAfterItsCorrection()
    {
        var wrong = Enumerable.Repeat(Millis, 2 * TimeUnitCheck.Tolerance);
        Assert.True(IsSuspect(Events, "timestamp", [Micros, .. wrong, Micros]));
    }

    [Theory]
    [InlineData(Plain, "timestamp", Micros)]
    [InlineData(Events, "timestamp(3)", Micros)]
    [InlineData(Events, "time(3)", "36000000000")]
    [InlineData(Events, "date", Millis)]
    public void ANumberInASmallerUnitIsDropped(string format, string type, string value) =>
        Assert.NotNull(Decode(DecoderOf(format, type), value).Dropped);

    private static RowDecoder DecoderOf(string format, string type)
    {
        var entry = new CatalogEntry(
            "s", ObjectKind.Stream, $"CREATE STREAM s (x {type}) WITH (format = '{format}')", "s")
        {
            Rules = CatalogEntry.ExactRules,
        };
        return new RowDecoder(Catalog.Empty.With("s", entry).RelationOf(entry), [0]);
    }

    private static Held Decode(RowDecoder decoder, string value)
    {
        var row = "{\"x\":" + value + "}";
        var json = decoder.Relation.IsDebezium ? "{\"op\":\"c\",\"after\":" + row + "}" : row;
        return decoder.Read(0, ViewTests.RecordOf(json, "", null), new Datum[Source.WidthOf(decoder.Relation)]);
    }

    /// <summary>Each value is checked after a restart.</summary>
    private static bool IsSuspect(string format, string type, string[] values)
    {
        var decoder = DecoderOf(format, type);
        var check = new TimeUnitCheck(decoder.Relation);
        foreach (var value in values)
        {
            var held = Decode(decoder, value);
            Assert.Null(held.Dropped);
            var saved = check.Save();
            check = new TimeUnitCheck(decoder.Relation);
            check.Restore(saved);
            check.Add(held.Row, held.CountedTimes);
        }
        return check.Suspect is not null;
    }
}
