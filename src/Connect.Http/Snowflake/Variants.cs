using System.Globalization;
using Millrace.Connect.Http.Warehouses;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Writes the JSON of a VARIANT, with dates and times in the forms of Snowflake's connector.</summary>
internal sealed class Variants(SnowflakeSettings settings, Cells cells)
{
    private readonly bool _writesTimes = settings.Config[SnowflakeProperties.TimeFormat] == "text";

    /// <summary>A VARIANT has a double for a number with an exponent or with more digits than a NUMBER.</summary>
    public static bool IsDouble(ReadOnlySpan<byte> number) => number.ContainsAny("eE"u8)
        || number.Length - number.Count((byte)'.') - number.Count((byte)'-') > SnowflakeTable.MaxDigits;

    /// <summary>Decimals are numbers, and unchanged fields are left out.</summary>
    public void Write(Schema? schema, Value value, JsonOutput output)
    {
        if (value.Kind == DataKind.Number || (schema?.Logical is { Kind: LogicalKind.Decimal } type
            && type.IsEncoded(value)))
            Number(schema, value, output);
        else if (value.Kind == DataKind.Integer && TimeText(schema, value) is { } time)
            output.String(time);
        else if (value.Struct is { } row)
            Members(row.Schema.Fields!.Select((field, i) => new Cell(field.Name, field.Schema, row.Values[i])), output);
        else if (value.Kind == DataKind.Map)
            Members(value.Entries.Select(entry => new Cell($"{entry.Key}", schema?.Values, entry.Value)), output);
        else if (value.Kind == DataKind.Array)
        {
            output.Raw((byte)'[');
            for (var i = 0; i < value.Items.Count; i++)
            {
                if (i > 0)
                    output.Raw((byte)',');
                Write(schema?.Items, value.Items[i], output);
            }
            output.Raw((byte)']');
        }
        else
            value.WriteJson(output);
    }

    /// <summary>Null for a value that stays a number, as Debezium's own finite times do.</summary>
    private string? TimeText(Schema? schema, Value value)
    {
        if (!_writesTimes || schema?.Logical is not { NanosPerUnit: > 0 } type)
            return null;
        if (type.Kind is LogicalKind.Date or LogicalKind.Timestamp && type.ReadTemporal(value).Infinity is var sign
            && sign != 0)
            return sign > 0 ? "infinity" : "-infinity";
        if (!type.IsConnectTime)
            return null;
        if (type.Kind is not (LogicalKind.Date or LogicalKind.Time) && settings.IsClassic)
            return value.Text;
        Fit.Require(type, value, Cells.TimeType(type.Kind, digits: 3));
        var time = type.ReadTemporal(value);
        var isTime = type.Kind == LogicalKind.Time;
        return DateTime.UnixEpoch.AddSeconds(time.Seconds).AddTicks(time.Nanos / TimeSpan.NanosecondsPerTick)
            .ToString(isTime ? "HH:mm:ss.fff'Z'" : "yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
    }

    private void Number(Schema? schema, Value value, JsonOutput output)
    {
        var start = output.Length;
        Logical.WriteJson(schema, value, output);
        if (IsDouble(output.Written[start..]))
            cells.RequireDouble(schema, value);
    }

    private void Members(IEnumerable<Cell> members, JsonOutput output)
    {
        output.Raw((byte)'{');
        foreach (var (i, member) in members.Where(member => !member.Value.IsUnchanged).Index())
        {
            if (i > 0)
                output.Raw((byte)',');
            output.String(member.Name);
            output.Raw((byte)':');
            Write(member.Schema, member.Value, output);
        }
        output.Raw((byte)'}');
    }
}
