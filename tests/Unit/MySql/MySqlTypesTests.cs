using System.Globalization;
using System.Numerics;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Types;
using Millrace.Schemas.Json;

namespace Millrace.Unit.MySql;

public sealed class MySqlTypesTests
{
    private static readonly TypeModes Readable =
        new(new ValueModes { Decimal = DecimalMode.String, Time = TimeMode.IsoString, Binary = BinaryMode.Hex });

    [Theory]
    [InlineData("int", null, "Text", " 1.5", "2")]
    [InlineData("tinyint", 1, "Number", "true", "1")]
    [InlineData("int", null, "Hex", "1FF", "511")]
    [InlineData("int", null, "Text", "many", null)]
    [InlineData("decimal", 5, "Number", "-.125e1", "\"-1.3\"")]
    [InlineData("year", null, "Text", "0", "2000")]
    [InlineData("year", null, "Number", "0", "0")]
    [InlineData("bit", 10, "Number", "258", "\"AgE=\"")]
    [InlineData("bit", 10, "Bits", "11", "\"AwA=\"")]
    [InlineData("binary", 3, "Text", "a", "\"610000\"")]
    [InlineData("char", 3, "Text", "a ", "\"a\"")]
    [InlineData("enum", null, "Text", "B", "\"b\"")]
    [InlineData("enum", null, "Number", "1", "\"a\"")]
    [InlineData("set", null, "Text", "b,a", "\"a,b\"")]
    [InlineData("time", 1, "Text", "1:2", "\"01:02:00Z\"")]
    [InlineData("time", null, "Number", "10203", "\"01:02:03Z\"")]
    [InlineData("date", null, "Number", "20240229", "\"2024-02-29Z\"")]
    [InlineData("date", null, "Text", "0000-00-00", null)]
    [InlineData("datetime", 3, "Text", "2024-1-2 3:04:05.6", "\"2024-01-02T03:04:05.6Z\"")]
    [InlineData("timestamp", null, "Text", "2024-01-01", "\"2023-12-31T18:30:00Z\"")]
    public async Task ADefaultIsWhatARowWouldHave(string type, int? length, string kind, string literal, string? json)
    {
        var column = new DeclaredColumn("c", type)
        {
            Length = length,
            Scale = type == "decimal" ? 1 : null,
            Labels = ["a", "b"],
            Default = literal,
            DefaultKind = Enum.Parse<DefaultKind>(kind),
            DefaultTimeZone = "+05:30",
        };
        Assert.Equal(json, (await TypesAsync(Readable)).DefaultOf(column) is { } b ? Encoding.UTF8.GetString(b) : null);
    }

    [Fact]
    public async Task ADecimalIsItsUnscaledValueInTheFewestBytes()
    {
        var type = (await TypesAsync(new TypeModes(new ValueModes()))).TypeOf(new DeclaredColumn("c", "decimal"));
        foreach (var power in Enumerable.Range(0, 216).Select(bits => BigInteger.One << bits))
        {
            foreach (var value in (BigInteger[])[power, power - 1, -power, -power - 1])
                Assert.Equal($"\"{Convert.ToBase64String(value.ToByteArray(isBigEndian: true))}\"",
                    Written(type, value.ToString(CultureInfo.InvariantCulture)));
        }
    }

    [Fact]
    public async Task ATimeThatItsTypeCannotHoldIsNullOrAnError()
    {
        var (column, failing) = (new DeclaredColumn("c", "time"), Readable with { FailsOnLoss = true });
        var (types, strict) = (await TypesAsync(Readable), await TypesAsync(failing));
        Assert.Equal("null", Written(types.TypeOf(column), "24:00:00"));
        Assert.Throws<OverflowException>(() => Written(strict.TypeOf(column), "24:00:00"));
        Assert.Throws<OverflowException>(() => Written(types.TypeOf(column with { NotNull = true }), "-00:00:01"));
    }

    [Theory]
    [InlineData(true, "0069-01-01", "36160")]
    [InlineData(true, "0070-01-01", "0")]
    [InlineData(false, "0001-01-01", "-719162")]
    [InlineData(false, "0000-02-29", "-719469")]
    [InlineData(false, "1900-02-29", "null")]
    public async Task EarlyYearsAreAdjustedIfSet(bool adjusts, string date, string days) => Assert.Equal(days, Written(
        (await TypesAsync(new TypeModes(new ValueModes()) { AdjustsYears = adjusts })).TypeOf(new("c", "date")), date));

    private static async Task<MySqlTypes> TypesAsync(TypeModes modes) => new(modes, await Charsets.LoadAsync(
        (sql, _) => Task.FromResult<List<string?[]>>(sql == "SELECT VERSION()" ? [["8.4.2"]] : []),
        TestContext.Current.CancellationToken));

    private static string Written(ColumnType type, string text)
    {
        var output = new JsonOutput();
        type.Write(Encoding.UTF8.GetBytes(text), output);
        return Encoding.UTF8.GetString(output.Written);
    }
}
