using System.Globalization;
using System.Net;
using System.Text;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Connect.ClickHouse.Types;

/// <summary>
/// Writes values in RowBinary. ClickHouse would wrap or clamp a value that its type does not hold, so that throws
/// <see cref="FormatException"/> or <see cref="OverflowException"/> here.
/// </summary>
internal sealed class CellWriter(JsonOutput output, Loss allowed)
{
    public void Write(ColumnType type, Schema? schema, Value value)
    {
        if (type.IsNullable)
            output.Raw((byte)(value.IsNull ? 1 : 0));
        else if (value.IsNull)
            throw new FormatException(
                $"type {type.Logical} has no null; make it Nullable, or give it a DEFAULT (not in a pipeline)");
        if (value.IsNull)
            return;
        var from = DataType.Of(schema);
        if (value.Kind == DataKind.Verbatim && type.Form != Form.String)
            throw Mismatch(from, type);
        TypedTargets.RequireKind(from, type.Logical, allowed);
        switch (type.Form)
        {
            case Form.Number: WriteNumber(type, from, value); break;
            case Form.Float: WriteFloat(type, from, value); break;
            case Form.Bool: WriteBool(type, from, value); break;
            case Form.Time: WriteTime(type, from, value); break;
            case Form.String or Form.Json: output.Sized(BytesOf(schema, from, value)); break;
            case Form.FixedString: WritePadded(type, from, BytesOf(schema, from, value)); break;
            case Form.Uuid: WriteUuid(type, from, value); break;
            case Form.Enum: WriteLabel(type, value); break;
            case Form.Address: WriteAddress(type, from, value); break;
            case Form.Array: WriteItems(type, schema, value.Items); break;
            case Form.Map: WriteEntries(type, schema, value); break;
            case Form.Tuple: WriteMembers(type, schema, value); break;
            default: throw new FormatException($"the sink cannot write type {type.Logical}");
        }
    }

    /// <summary>Writes what ClickHouse has in place of an absent value.</summary>
    public void WriteZero(ColumnType type)
    {
        if (type.IsNullable)
            output.Raw(1);
        else if (type.Form == Form.Json)
            output.Sized("{}"u8);
        else if (type.Form == Form.Tuple)
            type.Parts.ToList().ForEach(WriteZero);
        else
            output.Integer(type.Form == Form.Enum ? type.Labels.Values.Min() : 0, Math.Max(type.Width, 1));
    }

    private static ConversionException Mismatch(DataType from, ColumnType to) => new(from, to.Logical, Loss.Mismatch);

    private static ReadOnlySpan<byte> BytesOf(Schema? schema, DataType from, Value value) => value.Kind switch
    {
        DataKind.Verbatim => Encoding.UTF8.GetBytes(value.Verbatim!),
        _ when from.Kind is LogicalKind.Bytes or LogicalKind.Bits => value.AsBytes.Span,
        DataKind.String when !from.IsEncoded(value) => value.Utf8.Span,
        _ => Encoding.UTF8.GetBytes(Logical.Text(schema, value)!),
    };

    private void Require(Loss loss, DataType from, ColumnType to)
    {
        if ((loss & ~allowed) != Loss.None)
            throw new ConversionException(from, to.Logical, loss & ~allowed);
    }

    private void WriteNumber(ColumnType type, DataType from, Value value)
    {
        value = value.Kind == DataKind.Boolean ? Value.Of(value.AsBoolean ? 1 : 0) : value;
        if (from.Kind != LogicalKind.Decimal || value.Kind == DataKind.Integer)
            TypedTargets.Require(from, value, type.Logical, allowed);
        if (value.Kind == DataKind.Integer && type.Logical.Kind == LogicalKind.Integer)
        {
            output.Integer(value.AsInt64, type.Width);
            return;
        }
        var number = from.ReadNumber(value);
        Require(Fit.Check(number, type.Logical), from, type);
        var unscaled = number.At(type.Logical.Scale ?? 0);
        Span<byte> bytes = stackalloc byte[type.Width];
        bytes.Fill(unscaled.Sign < 0 ? byte.MaxValue : byte.MinValue);
        if ((type.IsUnsigned && unscaled.Sign < 0) || !unscaled.TryWriteBytes(bytes, out _, type.IsUnsigned))
            Require(Loss.Overflow, from, type);
        output.Raw(bytes);
    }

    private void WriteFloat(ColumnType type, DataType from, Value value)
    {
        TypedTargets.Require(from, value, type.Logical, allowed);
        var text = value.Kind == DataKind.Number ? value.Utf8.Span
            : Encoding.UTF8.GetBytes($"{from.ReadNumber(value)}");
        var bits = type.Width == sizeof(float)
            ? BitConverter.SingleToInt32Bits(float.Parse(text, CultureInfo.InvariantCulture))
            : BitConverter.DoubleToInt64Bits(double.Parse(text, CultureInfo.InvariantCulture));
        output.Integer(bits, type.Width);
    }

    private void WriteBool(ColumnType type, DataType from, Value value)
    {
        Fit.Require(from, value, type.Logical);
        output.Raw(value.Text switch
        {
            ['t' or 'T' or '1', ..] when from.Kind != LogicalKind.Bits => 1,
            ['f' or 'F' or '0', ..] when from.Kind != LogicalKind.Bits => 0,
            _ => throw Mismatch(from, type),
        });
    }

    /// <summary>A plain number counts the column's units, as it does for ClickHouse's own connector.</summary>
    private void WriteTime(ColumnType type, DataType from, Value value)
    {
        var to = type.Logical;
        var isCount = value.Kind == DataKind.Integer && !from.IsTemporal;
        var time = !isCount ? from.ReadTemporal(value)
            : to.Kind == LogicalKind.Date ? Temporal.OfDays(value.AsInt64) : to.ReadTemporal(value);
        Require(Fit.Check(time, to), from, type);
        if (time.Infinity != 0 && to.Range is var (first, last))
            time = time with { Seconds = time.Infinity < 0 ? first : last };
        var units = to.Kind == LogicalKind.Date ? time.Days
            : time.ToUtc().Seconds * (Temporal.NanosPerSecond / to.NanosPerUnit) + time.Nanos / to.NanosPerUnit;
        output.Integer(units, type.Width);
    }

    private void WritePadded(ColumnType type, DataType from, ReadOnlySpan<byte> bytes)
    {
        Require(bytes.Length > type.Width ? Loss.Overflow : Loss.None, from, type);
        output.Raw(bytes);
        output.Integer(0, type.Width - bytes.Length);
    }

    /// <summary>Each half is a little-endian number.</summary>
    private void WriteUuid(ColumnType type, DataType from, Value value)
    {
        Span<byte> bytes = stackalloc byte[type.Width];
        if (!Guid.TryParse(value.Utf8.Span, out var id) || !id.TryWriteBytes(bytes, bigEndian: true, out _))
            throw Mismatch(from, type);
        bytes[..sizeof(long)].Reverse();
        bytes[sizeof(long)..].Reverse();
        output.Raw(bytes);
    }

    private void WriteLabel(ColumnType type, Value value)
    {
        if (!type.Labels.TryGetValue(value.Text!, out var number))
            throw new FormatException(
                $"the value is not a label of type {type.Logical}; add the label, or use an integer type for numbers");
        output.Integer(number, type.Width);
    }

    private void WriteAddress(ColumnType type, DataType from, Value value)
    {
        if (!IPAddress.TryParse(value.Text, out var address))
            throw Mismatch(from, type);
        var isShort = type.Width == sizeof(int);
        var bytes = (isShort ? address : address.MapToIPv6()).GetAddressBytes();
        if (isShort)
            Array.Reverse(bytes);
        WritePadded(type, from, bytes);
    }

    private void WriteItems(ColumnType type, Schema? schema, IReadOnlyList<Value> items)
    {
        output.Varint(items.Count);
        for (var i = 0; i < items.Count; i++)
            Write(type.Parts[0], schema?.Items, items[i]);
    }

    private void WriteEntries(ColumnType type, Schema? schema, Value value)
    {
        var entries = EntriesOf(schema, value);
        output.Varint(entries.Count);
        foreach (var entry in entries)
        {
            Write(type.Parts[0], schema?.Keys, entry.Key);
            Write(type.Parts[1], entry.Schema, entry.Value);
        }
    }

    private void WriteMembers(ColumnType type, Schema? schema, Value value)
    {
        var entries = EntriesOf(schema, value);
        var found = 0;
        foreach (var (position, part) in type.Parts.Index())
        {
            var entry = part.Member is null || value.Kind == DataKind.Array
                ? entries.ElementAtOrDefault(position)
                : entries.Find(it => it.Key.Text == part.Member);
            found += entry is null ? 0 : 1;
            if (entry is null)
                WriteZero(part);
            else
                Write(part, entry.Schema, entry.Value);
        }
        if (found < entries.Count)
            throw new FormatException($"the value has members that type {type.Logical} lacks");
    }

    private static List<Entry> EntriesOf(Schema? schema, Value value) => value switch
    {
        { Struct: { } row } =>
            [.. row.Schema.Fields!.Zip(row.Values, (field, it) => new Entry(Value.Of(field.Name), field.Schema, it))],
        { Kind: DataKind.Array } => [.. value.Items.Select(item => new Entry(default, schema?.Items, item))],
        _ => [.. value.Entries.Select(entry => new Entry(entry.Key, schema?.Values, entry.Value))],
    };

    private sealed record Entry(Value Key, Schema? Schema, Value Value);
}
