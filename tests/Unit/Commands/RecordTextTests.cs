using System.Globalization;
using System.Text;
using Millrace.Admin.Records;
using Millrace.Client.Consuming;
using Millrace.Commands.Records;
using Millrace.Configuration;

namespace Millrace.Unit.Commands;

/// <summary>Places as they are typed, and records as they are printed.</summary>
public sealed class RecordTextTests
{
    [Fact]
    public void APlaceIsAnOffsetATimeOrAWord()
    {
        Assert.Equal(Position.Earliest, PositionText.Parse("beginning"));
        Assert.Equal(Position.Offset(42), PositionText.Parse("42"));
        Assert.Equal(Position.Last(10), PositionText.Parse("-10"));
        Assert.Null(PositionText.Parse("yesterday"));
        Assert.Equal(DateTimeOffset.Parse("2026-01-31T12:00Z", CultureInfo.InvariantCulture),
            PositionText.ParseTime("2026-01-31T12:00"));
        Assert.Equal(1_700_000_000_000, PositionText.ParseTime("@1700000000000")!.Value.ToUnixTimeMilliseconds());
        Assert.Equal(TimeSpan.FromMinutes(90), PositionText.ParseDuration("1.5h"));
        Assert.Null(PositionText.ParseDuration("99999999d"));
    }

    [Fact]
    public void HalfACharacterIsNoJson()
    {
        var bytes = """{"a":["\ud800"]}"""u8.ToArray();
        Assert.Equal(new DecodedValue(DecodedKind.Text, """{"a":["\ud800"]}"""), RecordText.Decode(bytes, "t", false));
        var record = new ReadRecord(0, 0, DateTimeOffset.UnixEpoch, null, bytes, []);
        Assert.False(RecordFilter.Parse("value.a == 'x'").Matches(record, "t"));
    }

    [Theory]
    [InlineData("c", null, """{"id":4,"total":19.90}""", "+ id=4 total=19.90")]
    [InlineData("u", """{"id":4,"of":1,"total":9}""", """{"id":4,"of":1,"total":9.5}""", "~ id=4 total=9->9.5")]
    [InlineData("u", null, """{"id":4,"total":24.90}""", "~ id=4 total=24.90")]
    [InlineData("d", """{"id":4,"total":19.90}""", null, "- id=4")]
    public void ARowChangeIsWhatHappened(string operation, string? before, string? after, string line) =>
        Assert.Equal(line, ChangeText.Of(new DebeziumChange(operation, before, after, null),
            new DecodedValue(DecodedKind.Json, """{"id":4}""")));

    /// <summary>As connectors write it with default properties: decimals are bytes, and times are numbers.</summary>
    [Fact]
    public void AChangeIsShownByItsLogicalTypesAndHeaders()
    {
        const string Columns = """
            "type":"struct","fields":[{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","optional":true,
            "parameters":{"scale":"2"},"field":"total"},{"type":"struct","name":"io.debezium.data.VariableScaleDecimal",
            "fields":[{"type":"int32","field":"scale"},{"type":"bytes","field":"value"}],"optional":true,
            "field":"rate"},
            {"type":"array","items":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","optional":true,
            "parameters":{"scale":"0"}},"optional":true,"field":"parts"},
            {"type":"bytes","optional":true,"field":"photo"},
            {"type":"int32","name":"io.debezium.time.Date","optional":true,"field":"day"},
            {"type":"string","optional":true,"field":"body"}]
            """;
        const string Row = """
            {"total":"B8Y=","rate":{"scale":3,"value":"+w=="},"parts":["AQ==",null],"photo":"B8Y=","day":-1,
            "body":"__debezium_unavailable_value"}
            """;
        var json = $$$"""
            {"schema":{"type":"struct","name":"t.Envelope","fields":[{{{{Columns}}},"field":"after"},
            {"type":"string","field":"op"}]},"payload":{"after":{{{Row}}},"op":"u"}}
            """;
        var record = new ReadRecord(0, 0, DateTimeOffset.UnixEpoch, null, Encoding.UTF8.GetBytes(json), []);
        var (noKey, value) = RecordText.Decode(record, "t");
        Assert.Equal("""~ total=19.90 rate=-0.005 parts=[1,null] photo="B8Y=" day="1969-12-31" """.TrimEnd(),
            ChangeText.Of(value.Debezium!, noKey));
        Assert.True(RecordFilter.Parse("value.after.total < 20 && value.after.day == -1").Matches(record, "t"));

        KeyValuePair<string, byte[]?>[] notes =
        [
            new("__millrace.unchanged", """["parts","photo","day"]"""u8.ToArray()),
            new("__millrace.verbatim", """{"rate":"NaN"}"""u8.ToArray()),
        ];
        Assert.Equal("~ total=19.90 rate=\"NaN\"",
            ChangeText.Of(RecordText.Decode(record with { Headers = notes }, "t").Value.Debezium!, noKey));

        var key = """
            {"schema":{"type":"struct","fields":[{"type":"int32","name":"io.debezium.time.Date","field":"day"}]},
            "payload":{"day":1}}
            """;
        Assert.Equal("- day=\"1970-01-02\"",
            ChangeText.Of(value.Debezium! with { Operation = "d" }, new DecodedValue(DecodedKind.Json, key)));
    }

    [Fact]
    public void AMigrationSaysWhatItDoes() => Assert.Equal("migration: adds column due", ChangeText.Of(
        new("m", null, null, null) { Migration = "adds column due" }, new DecodedValue(DecodedKind.Null, "null")));

    [Fact]
    public void ARowWithTheNamesOfAnEventIsNoEvent() => Assert.Equal(DecodedKind.Json, RecordText.Decode(
        """{"op":"d","source":"scanner","before":"old","after":"new"}"""u8.ToArray(), "t", isKey: false).Kind);

    [Fact]
    public void ATemplateHasKcatsLetters()
    {
        var record = new ReadRecord(3, 7, DateTimeOffset.UnixEpoch, "k"u8.ToArray(), null, [new("h", "x"u8.ToArray())]);
        var format = new RecordFormat(@"%t[%p]@%o %k=%s %K/%S %h %T%%\n");
        using var output = new MemoryStream();
        format.Write(output, record, "t");
        Assert.Equal("t[3]@7 k= 1/-1 h=x 0%\n", Encoding.UTF8.GetString(output.ToArray()));
        Assert.Throws<UsageException>(() => new RecordFormat("%x"));
    }
}
