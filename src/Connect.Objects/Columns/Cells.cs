using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text.Unicode;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Columns;

/// <summary>
/// Converts values to cells, the form in which files store them, so that writing a file cannot fail on a record.
/// Dates are days and times microseconds. Decimals are unscaled; wide ones and UUIDs are 16 big-endian bytes. A struct
/// is an array in the order of its columns, which may end early, and a map is an array of such pairs. Immutable.
/// </summary>
/// <param name="allowed">The losses that a value may have.</param>
/// <param name="isOfTable">False for the columns of plain files, which the user cannot change.</param>
internal sealed class Cells(Loss allowed, bool isOfTable = true)
{
    public static Cells Exact { get; } = new(Loss.None);

    /// <summary>The cell of a decimal's unscaled value.</summary>
    public static Value OfUnscaled(Column column, BigInteger unscaled)
    {
        if (!column.IsWideDecimal)
            return Value.Of((long)unscaled);
        var bytes = new byte[16];
        BinaryPrimitives.WriteInt128BigEndian(bytes, (Int128)unscaled);
        return Value.OfBytes(bytes);
    }

    /// <summary>Converts a field's value. Fields that have no column are left out.</summary>
    /// <exception cref="FieldException">The column cannot hold the value.</exception>
    public Value Of(Column column, Schema? schema, Value value)
    {
        try
        {
            return OfUnnamed(column, schema, value);
        }
        catch (FormatException e)
        {
            throw (e as FieldException)?.In(column.Name) ?? new FieldException(
                column.Name, isOfTable ? TypedTargets.ReasonOf(e) : TypedTargets.ReasonInFilesOf(e));
        }
    }

    /// <summary>Converts a whole value, or an item of a container.</summary>
    /// <exception cref="FormatException">The column cannot hold the value.</exception>
    public Value OfUnnamed(Column column, Schema? schema, Value value)
    {
        if (value.IsNull)
            return column.IsRequired ? throw new FormatException("the column is required") : default;
        if (value.IsUnchanged)
            throw new FormatException(TypedTargets.NestedUnchanged);
        var from = DataType.Of(schema);
        switch (column.Kind)
        {
            case LogicalKind.String:
                return value.Kind == DataKind.String && !from.IsEncoded(value) && Utf8.IsValid(value.Utf8.Span) ? value
                    : Value.Of(Logical.Text(schema, value));
            case LogicalKind.Struct when value.Struct is { } row:
                return Value.OfItems(Row(column, row));
            case LogicalKind.Array when value.Kind == DataKind.Array:
                return Value.OfItems(Items(column.Children[0], schema?.Items, value.Items));
            case LogicalKind.Map when value.Kind is DataKind.Map or DataKind.Struct:
                return Value.OfItems(Pairs(column, schema, value));
        }
        TypedTargets.Require(from, value, column.Type, allowed);
        try
        {
            return Scalar(column, from, value);
        }
        catch (Exception e) when (e is OverflowException or FormatException and not ConversionException)
        {
            // The messages of .NET's parsers quote the value, which may be secret.
            throw new ConversionException(from, column.Type, e is OverflowException ? Loss.Overflow : Loss.Mismatch);
        }
    }

    /// <param name="keepsUnchanged">Whether an unchanged field stays that, for the caller to fill in.</param>
    /// <exception cref="FieldException">A column cannot hold its field.</exception>
    public Value[] Row(Column column, Struct row, bool keepsUnchanged = false)
    {
        var cells = new Value[column.Children.Length];
        var fields = row.Schema.Fields!;
        for (var i = 0; i < fields.Count; i++)
        {
            var value = row.Values[i];
            if (column.IndexOfField(fields[i].Name, i) is var at && (at < 0 || value.IsNull))
                continue;
            if (!cells[at].IsNull)
                throw new FieldException(fields[i].Name, "two fields have this column");
            cells[at] = keepsUnchanged && value.IsUnchanged ? value : Of(column.Children[at], fields[i].Schema, value);
        }
        for (var i = 0; i < cells.Length; i++)
        {
            if (cells[i].IsNull && column.Children[i].IsRequired)
                throw new FieldException(column.Children[i].Name, "the column is required");
        }
        return cells;
    }

    private Value[] Items(Column element, Schema? schema, IReadOnlyList<Value> items)
    {
        var cells = new Value[items.Count];
        for (var i = 0; i < cells.Length; i++)
            cells[i] = OfUnnamed(element, schema, items[i]);
        return cells;
    }

    private Value[] Pairs(Column map, Schema? schema, Value value)
    {
        var entries = value.Struct is { } members
            ? members.Schema.Fields!.Zip(members.Values,
                (field, member) => (Key: Value.Of(field.Name), Schema: (Schema?)field.Schema, Value: member))
            : value.Entries.Select(entry => (entry.Key, Schema: schema?.Values, entry.Value));
        return [.. entries.Select(entry => Value.OfItems([
            OfUnnamed(map.Children[0], schema?.Keys, entry.Key), OfUnnamed(map.Children[1], entry.Schema, entry.Value),
        ]))];
    }

    /// <summary>Text is no number here, even if it has only digits, unless its type or its column is a decimal.
    /// </summary>
    private Value Scalar(Column column, DataType from, Value value) => column.Kind switch
    {
        LogicalKind.Boolean => Value.Of(value.AsBoolean),
        LogicalKind.Integer when value.Kind == DataKind.Number || from.Kind == LogicalKind.Decimal =>
            Value.Of((long)from.ReadNumber(value).At(0)),
        LogicalKind.Integer => Value.Of(value.AsInt64),
        LogicalKind.Float when from.Kind == LogicalKind.Decimal =>
            Value.OfDouble(double.Parse(from.ReadNumber(value).ToString(), CultureInfo.InvariantCulture)),
        LogicalKind.Float => value.Kind is DataKind.Integer or DataKind.Number ? value : Value.OfDouble(value.AsDouble),
        LogicalKind.Decimal => OfUnscaled(column, from.ReadNumber(value).At(column.Type.Scale!.Value)),
        LogicalKind.Uuid => Value.OfBytes(Guid.Parse(value.Text!).ToByteArray(bigEndian: true)),
        LogicalKind.Bytes => Value.OfBytes(TypedTargets.ReadBytes(from, value)),
        _ when column.Type.IsTemporal =>
            Value.Of(Units(column.Kind, TypedTargets.ReadTime(from, value, column.Type, allowed))),
        _ => throw new FormatException("the value is no such container"),
    };

    /// <summary>An infinite time becomes the number that Debezium has for it.</summary>
    private static long Units(LogicalKind kind, Temporal time) => (kind, time.Infinity) switch
    {
        (LogicalKind.Date, 0) => time.Days,
        (LogicalKind.ZonedTimestamp, 0) => time.ToUtc().Micros,
        (_, 0) => time.Micros,
        (LogicalKind.Time, _) => throw new OverflowException(),
        (_, var sign) => Temporal.InfiniteUnits(kind, sign),
    };
}

internal static class Rows
{
    /// <summary>The cell of a struct's column. A struct without fields, which is text, has only nulls.</summary>
    public static Value At(this Value row, int index) =>
        row.Kind == DataKind.Array && row.Items is var cells && index < cells.Count ? cells[index] : default;
}
