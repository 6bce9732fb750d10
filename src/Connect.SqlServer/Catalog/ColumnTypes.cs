using System.Globalization;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>Debezium's representation of SQL Server's types, written from <see cref="ResultText"/>. Pure.</summary>
internal sealed class ColumnTypes(ValueModes modes)
{
    private const string Debezium = "io.debezium.time.";
    private const string Connect = "org.apache.kafka.connect.data.";
    private const string Fraction = ".FFFFFFF";

    private static byte[] Null => "null"u8.ToArray();

    /// <summary>Whether a timestamp is text where its nanoseconds could overflow.</summary>
    public bool HoldsAllYears { get; init; }

    /// <summary>The same column without the seventh digit of a time. Rounding could pass the year 9999.</summary>
    public SourceColumn WithSixDigits(CapturedColumn column)
    {
        if (column is not { Type: "time" or "datetime2" or "datetimeoffset", Scale: 7 })
            return Of(column);
        var shorter = Of(column with { Scale = 6, Precision = column.Precision - 1 });
        return shorter with { Type = shorter.Type with { Write = Cut } };

        void Cut(ReadOnlySpan<byte> text, JsonOutput output)
        {
            Span<byte> cut = stackalloc byte[text.Length];
            text.CopyTo(cut);
            if (text.IndexOf((byte)'.') is >= 0 and var point)
                cut[point + column.Scale] = (byte)'0';
            shorter.Type.Write(cut, output);
        }
    }

    public SourceColumn Of(CapturedColumn column)
    {
        var type = TypeOf(column);
        return new SourceColumn(column.Name, type)
        {
            NotNull = column.NotNull,
            Default = DefaultOf(column, type),
            MaxLength = column.Length ?? int.MaxValue,
            TypeName = column.Type,
            Length = column.Length ?? (column.Precision > 0 ? column.Precision : null),
            Scale = column.Precision > 0 ? column.Scale : null,
        };
    }

    private static ColumnType Number(Schema schema) => new(schema, ValueWriters.Digits, "0", Null);

    private static ColumnType Floating(Schema schema) => new(schema, (text, output) =>
    {
        output.Raw(text);
        if (!text.ContainsAny(".E"u8))
            output.Raw(".0"u8);
    }, "0.0", Null);

    private static ColumnType Counted(string name, bool isLong, Func<ReadOnlySpan<byte>, long> count) => new(
        (isLong ? Schema.Int64 : Schema.Int32).Named(name, 1), (text, output) => output.Long(count(text)), "0", Null);

    private static ColumnType Iso(string name, string zero, Func<string, string> format) => new(
        Schema.String.Named(Debezium + name, 1),
        (text, output) => output.String(format(Encoding.ASCII.GetString(text))), $"\"{zero}\"", Null);

    private static DateTime DateTimeOf(string text) =>
        DateTime.ParseExact(text, ResultText.DateTimeFormat, CultureInfo.InvariantCulture);

    private static long SinceEpoch(ReadOnlySpan<byte> text) =>
        (DateTimeOf(Encoding.ASCII.GetString(text)) - DateTime.UnixEpoch).Ticks;

    private static long SinceMidnight(ReadOnlySpan<byte> text) =>
        TimeSpan.ParseExact(Encoding.ASCII.GetString(text), "c", CultureInfo.InvariantCulture).Ticks;

    /// <summary>Rounds down, also before 1970.</summary>
    private static long In(long ticks, long unit) => (ticks - (ticks < 0 ? unit - 1 : 0)) / unit;

    private static string Zoned(string text) =>
        DateTimeOffset.ParseExact(text, ResultText.DateTimeFormat + "zzz", CultureInfo.InvariantCulture)
            .ToString($"yyyy-MM-ddTHH:mm:ss{Fraction}zzz", CultureInfo.InvariantCulture)
            .Replace("+00:00", "Z", StringComparison.Ordinal);

    private static byte[] Json(Action<JsonOutput> write)
    {
        var output = new JsonOutput();
        write(output);
        return output.ToArray();
    }

    /// <summary>Only constant numbers and strings are known without evaluating them.</summary>
    private static byte[]? DefaultOf(CapturedColumn column, ColumnType type)
    {
        var constant = column.Default ?? "";
        while (constant is ['(', .. var inner, ')'])
            constant = inner;
        var quoted = (constant.StartsWith('N') ? constant[1..] : constant) is ['\'', .. var body, '\'']
            && !body.Replace("''", "", StringComparison.Ordinal).Contains('\'', StringComparison.Ordinal)
            ? body.Replace("''", "'", StringComparison.Ordinal) : null;
        var isNumber = decimal.TryParse(quoted ?? constant, NumberStyles.AllowLeadingSign
            | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number);
        var text = column.Type switch
        {
            "char" or "varchar" or "nchar" or "nvarchar" or "text" or "ntext" => quoted,
            _ when !isNumber => null,
            "bit" => number == 0 ? "0" : "1",
            "tinyint" or "smallint" or "int" or "bigint" =>
                decimal.Truncate(number).ToString(CultureInfo.InvariantCulture),
            "real" or "float" => number.ToString(CultureInfo.InvariantCulture),
            "decimal" or "numeric" or "money" or "smallmoney" => decimal
                .Round(number, Math.Min(column.Scale, 28), MidpointRounding.AwayFromZero)
                .ToString($"F{column.Scale}", CultureInfo.InvariantCulture),
            _ => null,
        };
        return text is null ? null : Json(output => type.Write(Encoding.UTF8.GetBytes(text), output));
    }

    private ColumnType TypeOf(CapturedColumn column) => column.Type switch
    {
        "bit" => new(Schema.Boolean, (text, output) => output.Bool(text is [(byte)'1']), "false", Null),
        "tinyint" or "smallint" => Number(Schema.Int16),
        "int" => Number(Schema.Int32),
        "bigint" => Number(Schema.Int64),
        "real" => Floating(Schema.Float),
        "float" => Floating(Schema.Double),
        "decimal" or "numeric" or "money" or "smallmoney" => Decimal(column.Precision, column.Scale),
        "date" => modes.Time == TimeMode.IsoString ? Iso("IsoDate", "1970-01-01Z", text => text[..10] + "Z")
            : Counted((modes.Time == TimeMode.Connect ? Connect : Debezium) + "Date", isLong: false,
                text => In(SinceEpoch(text), TimeSpan.TicksPerDay)),
        "time" => modes.Time == TimeMode.IsoString
            ? Iso("IsoTime", "00:00:00Z", text => TimeOnly.Parse(text, CultureInfo.InvariantCulture)
                .ToString($"HH:mm:ss{Fraction}'Z'", CultureInfo.InvariantCulture))
            : Temporal("Time", modes.Time == TimeMode.AdaptiveTimeMicroseconds ? 6 : column.Scale, SinceMidnight),
        "datetime" or "smalldatetime" or "datetime2" => IsText(column)
            ? Iso("IsoTimestamp", "1970-01-01T00:00:00Z",
                text => DateTimeOf(text).ToString($"yyyy-MM-ddTHH:mm:ss{Fraction}'Z'", CultureInfo.InvariantCulture))
            : Temporal("Timestamp", column.Scale, SinceEpoch),
        "datetimeoffset" => Iso("ZonedTimestamp", "1970-01-01T00:00:00Z", Zoned),
        "binary" or "varbinary" or "image" or "timestamp" or "geometry" or "geography" or "hierarchyid"
            or "assembly" => Binary(),
        "vector" => new(Schema.ArrayOf(Schema.Float).Named("io.debezium.data.FloatVector"),
            (text, output) => output.Raw(text), "[]", Null, HasDefaults: false),
        _ => new(Schema.String, ValueWriters.String, "\"\"",
            Json(output => output.String(modes.Placeholder))),
    };

    private bool IsText(CapturedColumn timestamp) =>
        modes.Time == TimeMode.IsoString || (HoldsAllYears && InEvents(timestamp.Scale) > 6);

    private int InEvents(int digits) =>
        modes.Time switch { TimeMode.Connect => 3, TimeMode.Microseconds => 6, TimeMode.Nanoseconds => 7, _ => digits };

    private ColumnType Temporal(string kind, int digits, Func<ReadOnlySpan<byte>, long> ticks) =>
        InEvents(digits) switch
        {
            <= 3 => Counted((modes.Time == TimeMode.Connect ? Connect : Debezium) + kind, isLong: kind != "Time",
                text => In(ticks(text), TimeSpan.TicksPerMillisecond)),
            <= 6 => Counted($"{Debezium}Micro{kind}", true, text => In(ticks(text), TimeSpan.TicksPerMicrosecond)),
            _ => Counted($"{Debezium}Nano{kind}", true, text => checked(ticks(text) * TimeSpan.NanosecondsPerTick)),
        };

    private ColumnType Decimal(int precision, int scale) => modes.Decimal switch
    {
        DecimalMode.Double => Floating(Schema.Double),
        DecimalMode.String => new(Schema.String, (text, output) =>
        {
            // The driver leaves out trailing zeros of money.
            var digits = text.IndexOf((byte)'.') is >= 0 and var point ? text.Length - point - 1 : 0;
            output.String(Encoding.ASCII.GetString(text) + (digits == 0 && scale > 0 ? "." : "")
                + new string('0', Math.Max(0, scale - digits)));
        }, "\"0\"", Null)
        { IsUtf8 = false },
        _ => new(Schema.Bytes.Named(Connect + "Decimal", 1, ("scale", $"{scale}"),
                ("connect.decimal.precision", $"{precision}")),
            (text, output) => NumericText.WriteUnscaled(text, scale, output), "\"AA==\"", Null),
    };

    private ColumnType Binary()
    {
        ValueWriter write = modes.Binary switch
        {
            BinaryMode.Hex => ValueWriters.String,
            BinaryMode.Base64UrlSafe => (text, output) =>
                output.String(Convert.ToBase64String(Convert.FromHexString(text)).Replace('+', '-').Replace('/', '_')),
            _ => (text, output) => output.Base64(Convert.FromHexString(text)),
        };
        var placeholder = Encoding.ASCII.GetBytes(Convert.ToHexStringLower(modes.Placeholder));
        return new(modes.Binary == BinaryMode.Bytes ? Schema.Bytes : Schema.String, write, "\"\"",
            Json(output => write(placeholder, output)))
        {
            IsUtf8 = false,
        };
    }
}
