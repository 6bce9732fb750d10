using System.Text;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Unit.Converters;

/// <summary>The logical types, the decision whether a value fits one, and the reader of change events.</summary>
public sealed class LogicalTypeTests
{
    private static readonly Dictionary<string, DataType> Targets = new()
    {
        ["smallint"] = new(LogicalKind.Integer) { Bits = 16 },
        ["real"] = new(LogicalKind.Float) { Bits = 32 },
        ["double"] = new(LogicalKind.Float) { Bits = 64 },
        ["numeric(6,2)"] = new(LogicalKind.Decimal) { Precision = 6, Scale = 2 },
        ["varchar(2)"] = new(LogicalKind.String) { Length = 2 },
        ["bytea"] = new(LogicalKind.Bytes),
        ["date"] = new(LogicalKind.Date),
        ["time"] = new(LogicalKind.Time) { Scale = 6, Range = (0, 86_399) },
        ["timestamp(3)"] = new(LogicalKind.Timestamp) { Scale = 3 },
        ["timestamptz"] = new(LogicalKind.ZonedTimestamp) { Scale = 6, HasInfinity = true },
        ["interval"] = new(LogicalKind.Interval) { Scale = 6 },
    };

    [Theory]
    [InlineData("MicroTimestamp", "1709251200000001", "2024-03-01T00:00:00.000001")]
    [InlineData("MicroTimestamp", "9223372036854775807", "infinity")]
    [InlineData("Timestamp", "-9223372036832400000", "-infinity")]
    [InlineData("IsoTimestamp", "\"+292278994-08-16T23:00:00Z\"", "infinity")]
    [InlineData("IsoTimestamp", "\"-0043-03-15T10:00:00.5Z\"", "-0043-03-15T10:00:00.5")]
    [InlineData("IsoDate", "\"2024-02-29Z\"", "2024-02-29")]
    [InlineData("IsoTime", "\"10:20:00Z\"", "10:20:00")]
    [InlineData("Date", "-2147472691", "-infinity")]
    [InlineData("MicroTime", "-3600500000", "-01:00:00.5")]
    [InlineData("ZonedTimestamp", "\"2024-03-01 01:00:00.123456789+0930\"", "2024-03-01T01:00:00.123456789+09:30")]
    [InlineData("StructuredZonedTime", """{"hour":24,"minute":0,"offsetSeconds":-3630}""", "24:00:00-01:00:30")]
    [InlineData("StructuredTimestamp", """{"year":10000,"month":1,"day":2,"nanos":5}""",
        "+10000-01-02T00:00:00.000000005")]
    public void EveryPrecisionModeIsRead(string name, string json, string expected) =>
        Assert.Equal(expected, TypeOf(name).ReadTemporal(Read(json)).ToString());

    [Theory]
    [InlineData("Interval", "\"P1Y-2M3DT-4H0M-0.5S\"", "P0Y10M3DT-4H0M-0.5S")]
    [InlineData("Interval", "\"P178956970Y7M2147483647DT2562047788H54.775807S\"", "infinity")]
    [InlineData("StructuredDuration", """{"months":1,"seconds":61,"nanos":1000}""", "P0Y1M0DT0H1M1.000001S")]
    [InlineData("MicroDuration", "90000000000", "P0Y0M0DT25H0M0S")]
    public void EveryIntervalModeIsRead(string name, string json, string expected) =>
        Assert.Equal(expected, TypeOf(name).ReadInterval(Read(json)).ToString());

    [Theory]
    [InlineData("int64", "-32768", "smallint", Loss.None)]
    [InlineData("int64", "32768", "smallint", Loss.Overflow)]
    [InlineData("double", "2.0", "smallint", Loss.None)]
    [InlineData("double", "2.5", "smallint", Loss.Rounding)]
    [InlineData("double", "0.1", "real", Loss.None)]
    [InlineData("double", "1234567.891", "real", Loss.Rounding)]
    [InlineData("double", "1E300", "real", Loss.Overflow)]
    [InlineData("int64", "9007199254740993", "double", Loss.Rounding)]
    [InlineData("double", "1.005", "numeric(6,2)", Loss.Rounding)]
    [InlineData("double", "10000.0", "numeric(6,2)", Loss.Overflow)]
    [InlineData("double", "\"NaN\"", "numeric(6,2)", Loss.Overflow)]
    [InlineData("string", "\"9999.990\"", "numeric(6,2)", Loss.None)]
    [InlineData("string", "\"abc\"", "double", Loss.Mismatch)]
    [InlineData("string", "\"ä😀\"", "varchar(2)", Loss.None)]
    [InlineData("string", "\"abc\"", "varchar(2)", Loss.Overflow)]
    [InlineData("string", "\"cafe\"", "bytea", Loss.Guess)]
    [InlineData("int64", "1709251200", "date", Loss.Guess)]
    [InlineData("string", "\"03/01/2024\"", "date", Loss.Guess)]
    [InlineData("string", "\"2023-02-29\"", "date", Loss.Guess)]
    [InlineData("MicroTimestamp", "1709251200000000", "date", Loss.None)]
    [InlineData("MicroTimestamp", "1709251200000001", "date", Loss.Truncation)]
    [InlineData("MicroTimestamp", "1709251200000001", "timestamp(3)", Loss.Rounding)]
    [InlineData("MicroTimestamp", "9223372036854775807", "timestamp(3)", Loss.Infinity)]
    [InlineData("MicroTimestamp", "9223372036854775807", "timestamptz", Loss.None)]
    [InlineData("string", "\"2024-03-01T01:00:00+09:00\"", "timestamp(3)", Loss.TimeZone)]
    [InlineData("string", "\"2024-03-01T01:00:00+09:00\"", "timestamptz", Loss.None)]
    [InlineData("MicroTime", "90000000000", "time", Loss.Overflow)]
    [InlineData("MicroTime", "0", "date", Loss.Mismatch)]
    [InlineData("NanoDuration", "1", "interval", Loss.Rounding)]
    public void AValueFitsExactlyOrNamesItsLoss(string name, string json, string target, Loss expected) =>
        Assert.Equal(expected, Fit.Check(TypeOf(name), Read(json), Targets[target]));

    [Fact]
    public void ACopyOfASchemaHasItsOwnTypeAndStaysEqual()
    {
        var plain = Schema.Int64;
        Assert.Same(plain.Logical, plain.Logical);
        Assert.Equal(Schema.Int64, plain);
        Assert.Equal(LogicalKind.Timestamp, plain.Named("io.debezium.time.MicroTimestamp").Logical.Kind);
    }

    [Theory]
    [InlineData("""{"op":"d","before":"draft","after":"","source":"web"}""", ChangeOperation.Row)]
    [InlineData("""{"op":"d","before":"draft","after":null,"source":{"app":"web"}}""", ChangeOperation.Row)]
    [InlineData("""{"op":"d","before":1,"after":2,"source":{"app":"web"}}""", ChangeOperation.Row)]
    [InlineData("""{"op":"d","before":{"id":1},"after":null,"source":{"db":"a"}}""", ChangeOperation.Delete)]
    [InlineData("""{"op":"u","after":"{}","source":{"connector":"mongodb"}}""", ChangeOperation.Update)]
    [InlineData("""{"id":1,"__deleted":"true"}""", ChangeOperation.Delete)]
    public void AnEventIsRecognisedByItsTypes(string json, ChangeOperation expected) =>
        Assert.Equal(expected, ChangeReader.Read(Read(json)).Operation);

    [Fact]
    public void ADeclaredRowWithTheNamesOfAnEnvelopeIsARow()
    {
        string[] names = ["op", "before", "after", "source"];
        var schema = Schema.Struct("Edit", null, [.. names.Select(name => new Field(name, Schema.String))]);
        var row = new Struct(schema, [Value.Of("d"), Value.Of("draft"), Value.Of(""), Value.Of("web")]);
        Assert.Equal(new Change(ChangeOperation.Row) { Row = row }, ChangeReader.Read(Value.Of(row)));
    }

    [Theory]
    [InlineData("""{"op":"u","source":{},"after":ROW}""", """["vector"]""")]
    [InlineData("ROW", "\"[\\\"vector\\\"]\"")]
    public void PlaceholdersAndListedFieldsBecomeUnchanged(string record, string header)
    {
        const string Row = """
            {"id":1,"text":"__debezium_unavailable_value","vector":[null],"none":null,"list":[null],
            "shape":{"wkb":"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==","srid":null}}
            """;
        var value = ChangeReader.Default.MarkUnchanged(
            Read(record.Replace("ROW", Row, StringComparison.Ordinal)), Encoding.UTF8.GetBytes(header));

        var row = ChangeReader.Read(value).Row!;
        Assert.Equal("""{"id":1,"none":null,"list":[null]}""", Logical.Text(row.Schema, Value.Of(row)));
        Assert.Throws<FormatException>(() => row["text"].Text);
    }

    private static DataType TypeOf(string name) =>
        (char.IsLower(name[0]) ? new Schema(name) : Schema.Int64.Named("io.debezium.time." + name)).Logical;

    private static Value Read(string json) =>
        new JsonConverter(withSchemas: false, replaceNull: false).Read("t", Encoding.UTF8.GetBytes(json)).Value;
}
