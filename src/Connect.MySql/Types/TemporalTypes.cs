using Millrace.Connect.Cdc;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>
/// DATE, TIME, DATETIME and TIMESTAMP in the forms of time.precision.mode. A date that no calendar has, such as
/// 0000-00-00, is null, or 1970-01-01 in a NOT NULL column.
/// </summary>
internal sealed class TemporalTypes(TypeModes modes)
{
    private const long MicrosPerDay = 86_400_000_000;
    private const string Debezium = "io.debezium.time.";
    private const string Kafka = "org.apache.kafka.connect.data.";
    private const string ZeroDate = "a zero or invalid date";

    private const string OutOfRange =
        "a time outside the range of its type, which time.precision.mode=adaptive_time_microseconds keeps";

    private static readonly byte[] NoPlaceholder = "null"u8.ToArray();

    private static ReadOnlySpan<byte> Epoch => "1970-01-01 00:00:00"u8;

    public ColumnType TypeOf(DeclaredColumn column, TypeFamily family)
    {
        var mode = modes.Values.Time;
        var (schema, write) = family switch
        {
            TypeFamily.Timestamp => (Schema.String.Named(Debezium + "ZonedTimestamp"), WriteZoned),
            TypeFamily.Date when mode == TimeMode.IsoString => (Schema.String.Named(Debezium + "IsoDate"), IsoDate),
            TypeFamily.Date => (Schema.Int32.Named((mode == TimeMode.Connect ? Kafka : Debezium) + "Date"),
                (text, output) => output.Long(Days(text))),
            TypeFamily.Time => Time(column),
            _ => DateTime(column),
        };
        var zero = new JsonOutput();
        write(family == TypeFamily.Time ? Epoch[11..] : Epoch, zero);
        var epoch = zero.ToArray();
        return new ColumnType(schema, family == TypeFamily.Time ? write : Checked,
            System.Text.Encoding.UTF8.GetString(epoch), NoPlaceholder);

        void Checked(ReadOnlySpan<byte> text, JsonOutput output)
        {
            if (IsValid(text))
            {
                write(text, output);
                return;
            }
            output.IsInexact = true;
            if (column.NotNull)
                output.Raw(epoch);
            else
                output.Null(ZeroDate);
        }
    }

    /// <summary>
    /// Why other values have the same event value as this one, and how to prevent it; otherwise null.
    /// </summary>
    public (string Cause, string Remedy)? LossOf(TypeFamily family, ReadOnlySpan<byte> text)
    {
        if (family != TypeFamily.Time && !IsValid(text))
            return (ZeroDate, "correct the dates, or choose another key with message.key.columns");
        if (family != TypeFamily.Time && modes.AdjustsYears && Two(text, 0) == 0)
            return ("a year before 100", "set enable.time.adjuster=false");
        var point = text.IndexOf((byte)'.');
        var hasMicros = point >= 0 && text[(point + 1)..].TrimEnd((byte)'0').Length > 3;
        return hasMicros && family != TypeFamily.Timestamp && modes.Values.Time == TimeMode.Connect
            ? ("microseconds", "set time.precision.mode=adaptive_time_microseconds") : null;
    }

    private static int Two(ReadOnlySpan<byte> text, int at) => ((text[at] - '0') * 10) + text[at + 1] - '0';

    /// <summary>The microseconds of [-]HH:MM:SS[.ffffff], whose hours may have three digits.</summary>
    private static long Micros(ReadOnlySpan<byte> time)
    {
        if (time[0] == '-')
            return -Micros(time[1..]);
        var hundreds = time[2] == ':' ? 0 : time[0] - '0';
        time = time[2] == ':' ? time : time[1..];
        var micros = ((((hundreds * 100L) + Two(time, 0)) * 3600) + (Two(time, 3) * 60) + Two(time, 6)) * 1_000_000;
        for (var i = 9; i < time.Length; i++)
            micros += (time[i] - '0') * StoredValues.PowersOfTen[14 - i];
        return micros;
    }

    /// <summary>Writes a time without the zeros that end its fraction.</summary>
    private static void EndIso(ReadOnlySpan<byte> time, JsonOutput output)
    {
        output.Raw(time.Length > 8 ? time.TrimEnd((byte)'0').TrimEnd((byte)'.') : time);
        output.Raw("Z\""u8);
    }

    private static void WriteZoned(ReadOnlySpan<byte> text, JsonOutput output)
    {
        output.Raw((byte)'"');
        output.Raw(text[..10]);
        output.Raw((byte)'T');
        output.Raw(text[11..]);
        output.Raw("Z\""u8);
    }

    private (Schema, ValueWriter) Time(DeclaredColumn column)
    {
        return modes.Values.Time switch
        {
            TimeMode.Connect => (Schema.Int32.Named(Kafka + "Time"),
                OfOneDay((text, output) => output.Long(Micros(text) / 1000))),
            TimeMode.IsoString => (Schema.String.Named(Debezium + "IsoTime"), OfOneDay(IsoTime)),
            TimeMode.Nanoseconds => (Schema.Int64.Named(Debezium + "NanoTime"),
                (text, output) => output.Long(Micros(text) * 1000)),
            _ => (Schema.Int64.Named(Debezium + "MicroTime"), (text, output) => output.Long(Micros(text))),
        };

        ValueWriter OfOneDay(ValueWriter write) => (text, output) =>
        {
            if (Micros(text) is >= 0 and < MicrosPerDay)
                write(text, output);
            else
                Lose(column, output);
        };

        static void IsoTime(ReadOnlySpan<byte> text, JsonOutput output)
        {
            output.Raw((byte)'"');
            EndIso(text, output);
        }
    }

    private (Schema, ValueWriter) DateTime(DeclaredColumn column)
    {
        return modes.Values.Time switch
        {
            TimeMode.Connect => (Schema.Int64.Named(Kafka + "Timestamp"), Millis),
            TimeMode.IsoString => (Schema.String.Named(Debezium + "IsoTimestamp"), IsoDateTime),
            TimeMode.Nanoseconds => (Schema.Int64.Named(Debezium + "NanoTimestamp"), Nanos),
            not TimeMode.Microseconds when column.Length is null or <= 3 =>
                (Schema.Int64.Named(Debezium + "Timestamp"), Millis),
            _ => (Schema.Int64.Named(Debezium + "MicroTimestamp"), (text, output) => output.Long(Since1970(text))),
        };

        long Since1970(ReadOnlySpan<byte> text) => (Days(text) * MicrosPerDay) + Micros(text[11..]);

        void Millis(ReadOnlySpan<byte> text, JsonOutput output) =>
            output.Long((Days(text) * (MicrosPerDay / 1000)) + (Micros(text[11..]) / 1000));

        void Nanos(ReadOnlySpan<byte> text, JsonOutput output)
        {
            if (Since1970(text) is >= long.MinValue / 1000 and <= long.MaxValue / 1000 and var micros)
                output.Long(micros * 1000);
            else
                Lose(column, output);
        }
    }

    private void IsoDate(ReadOnlySpan<byte> text, JsonOutput output)
    {
        output.Raw((byte)'"');
        StoredValues.Date(Year(text), Two(text, 5), Two(text, 8), output);
        output.Raw("Z\""u8);
    }

    private void IsoDateTime(ReadOnlySpan<byte> text, JsonOutput output)
    {
        output.Raw((byte)'"');
        StoredValues.Date(Year(text), Two(text, 5), Two(text, 8), output);
        output.Raw((byte)'T');
        EndIso(text[11..], output);
    }

    private void Lose(DeclaredColumn column, JsonOutput output)
    {
        if (modes.FailsOnLoss || column.NotNull)
            throw new OverflowException($"column {column.Name} has {OutOfRange}");
        output.Null(OutOfRange);
    }

    private int Year(ReadOnlySpan<byte> date) => ((Two(date, 0) * 100) + Two(date, 2)) switch
    {
        < 100 and var year when modes.AdjustsYears => year + (year < 70 ? 2000 : 1900),
        var year => year,
    };

    /// <summary>The calendar repeats after 400 years, which brings the year 0 into the range of .NET.</summary>
    private bool IsValid(ReadOnlySpan<byte> date) => Two(date, 5) is >= 1 and <= 12 and var month
        && Two(date, 8) is >= 1 and var day
        && (day <= 28 || day <= System.DateTime.DaysInMonth(400 + (Year(date) % 400), month));

    private long Days(ReadOnlySpan<byte> date)
    {
        const int DaysOf400Years = 146_097, DaysBefore1970 = 719_162;
        var year = Year(date);
        return new DateOnly(year == 0 ? 400 : year, Two(date, 5), Two(date, 8)).DayNumber - DaysBefore1970
            - (year == 0 ? DaysOf400Years : 0);
    }
}
