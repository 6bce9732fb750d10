using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Unit.Connect.Sinks;

/// <summary>Each case has a field, the text that a database prints for it, and that of a slightly changed value.
/// </summary>
public sealed class StoredEqualityTests
{
    private const string Time = """ "type":"int64","name":"io.debezium.time.""";
    private const string Text = """ "type":"string" """;
    private const string Texts = """ "type":"array","items":{"type":"string","optional":true} """;

    [Theory]
    [InlineData(""" "type":"double" """, "12.345", LogicalKind.Decimal, "12.3450", "12.35")]
    [InlineData(""" "type":"double" """, "0.30000000000000004", LogicalKind.Float, "0.30000000000000004", "0.3")]
    [InlineData(""" "type":"double" """, "\"NaN\"", LogicalKind.Float, "NaN", "0")]
    [InlineData(""" "type":"float" """, "1.1", LogicalKind.Float, "1.100000023841858", "1.1000001")]
    [InlineData(""" "type":"int64" """, "9007199254740993", LogicalKind.Integer, "9007199254740993",
        "9007199254740992")]
    [InlineData(""" "type":"int64" """, "1152921504606846976", LogicalKind.Float, "1.152921504606847e+18", "1.15e+18")]
    [InlineData(""" "type":"boolean" """, "true", LogicalKind.Integer, "1", "0")]
    [InlineData(""" "type":"bytes" """, "\"AP8=\"", LogicalKind.Other, @"\x00ff", @"\x00ff00")]
    [InlineData(Time + "NanoTimestamp\"", "1000001000", LogicalKind.Timestamp, "1970-01-01 00:00:01.000001",
        "1970-01-01 00:00:01")]
    [InlineData(Time + "MicroTimestamp\"", "-62167219200000000", LogicalKind.Timestamp, "0001-01-01 00:00:00 BC",
        "0001-01-01 00:00:00")]
    [InlineData(Time + "MicroTime\"", "1500000", LogicalKind.Integer, "1500000", "1500")]
    [InlineData(Time + "MicroDuration\"", "90000000001", LogicalKind.Interval, "PT25H0.000001S", "PT25H")]
    [InlineData(Text + ""","name":"io.debezium.time.ZonedTime" """, "\"10:00:00+02:00\"", LogicalKind.Timestamp,
        "10:00:00+02", "08:00:00+00")]
    [InlineData(Text, "\"2024-01-01T01:00:00+02:00\"", LogicalKind.Timestamp, "2023-12-31 23:00:00+00",
        "2024-01-01 01:00:00")]
    [InlineData(Text, "\"007\"", LogicalKind.Other, "007", "7")]
    [InlineData(Text, """ "{\"b\":1.50,\"a\":[]}" """, LogicalKind.Json, """{"a": [], "b": 1.5}""", """{"b": 1.5}""")]
    [InlineData(Texts, """["NULL",null,"a\"b,"]""", LogicalKind.Other, """{"NULL",NULL,"a\"b,"}""",
        """{NULL,NULL,"a\"b,"}""")]
    [InlineData(Texts, """["a"]""", LogicalKind.Other, "{a}", "[0:0]={a}")]
    public void OnlyTheSameValueIsEqual(string schema, string json, LogicalKind column, string same, string changed)
    {
        var (type, value) = new JsonConverter(withSchemas: true, replaceNull: false)
            .Read("t", System.Text.Encoding.UTF8.GetBytes($$"""{"schema":{{{schema}}},"payload":{{json}}}"""));
        var field = new ExpectedField("v", type, value);

        Assert.True(IsIn(field, column, same));
        Assert.False(IsIn(field, column, changed));
        Assert.False(IsIn(field, column, null));
    }

    [Theory]
    [InlineData("an earlier value", true)]
    [InlineData(ChangeReader.DefaultPlaceholder, false)]
    [InlineData("{" + ChangeReader.DefaultPlaceholder + "}", false)]
    public void AnUnchangedValueIsAnythingButItsPlaceholder(string stored, bool isEqual) =>
        Assert.Equal(isEqual, IsIn(new ExpectedField("v", Schema.String, Value.Unchanged), LogicalKind.Other, stored));

    private static bool IsIn(ExpectedField field, LogicalKind column, string? text) => field.IsIn(
        new Dictionary<string, StoredValue> { ["v"] = new(new DataType(column), Value.Of(text)) },
        ChangeReader.Default, isOfDocument: false);
}
