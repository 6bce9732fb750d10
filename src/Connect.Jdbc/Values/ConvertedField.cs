using System.Globalization;
using System.Text.Json;
using System.Text.Unicode;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>Applies a column's cast function and conversion for the writer. Fit then decides about the result.
/// </summary>
internal sealed class ConvertedField(RecordField original, Column column, ColumnOrigin origin)
{
    private const int UuidBytes = 16;

    private readonly DataType _from = original.Schema.Logical;

    /// <summary>Set if an old column needs the values in another form.</summary>
    private FormerValues? Former { get; init; }

    /// <summary>Returns the field with the values that a column is to get.</summary>
    public static RecordField Of(RecordField field, Column column, TextOf textOf)
    {
        if (column.Origin is not { IsConverted: true } origin)
            return field;
        var former = origin.Conversion == Conversion.Inverse
            && new FormerValues(field.Schema.Logical, column.Logical, origin.Former, textOf)
                is { AreConverted: true } values ? values : null;
        var converted = field with { Read = new ConvertedField(field, column, origin) { Former = former }.Read };
        var schema = former?.Schema ?? (column.Kind == LogicalKind.Bytes ? Schema.Bytes : Schema.String);
        return former is not null || ChangesForm(origin.Conversion)
            ? converted with { Schema = schema, RowIndex = null } : converted;
    }

    /// <summary>Whether a function changes a value that is neither null nor unchanged.</summary>
    public static bool Changes(CastFunction function, DataType type, Value value) =>
        CastFunctions.Apply(function, type, value) != value;

    private static bool ChangesForm(Conversion conversion) => conversion is Conversion.TimeToText
        or Conversion.Uuid or Conversion.Utf8 or Conversion.SetToArray or Conversion.Coordinates or Conversion.Trimmed;

    private Value Read(SinkRecord record)
    {
        var value = original.Read(record);
        if (value.IsNull || value.IsUnchanged)
            return value;
        try
        {
            value = CastFunctions.Apply(origin.Function, _from, value);
            return value.IsNull ? value : Convert(value);
        }
        catch (Exception e) when (e is FormatException or OverflowException or JsonException)
        {
            throw new SinkRecordException(e.Message, original.Name, record, e);
        }
    }

    private Value Convert(Value value) => origin.Conversion switch
    {
        Conversion.TimeToText => Value.Of(TimeText(value)),
        Conversion.Uuid when column.Kind == LogicalKind.Bytes =>
            Value.OfBytes(UuidOf(value).ToByteArray(bigEndian: true)),
        Conversion.Uuid => Value.Of(
            UuidOf(value).ToString(column.Kind == LogicalKind.String ? "N" : "D", CultureInfo.InvariantCulture)),
        Conversion.Utf8 when column.Kind == LogicalKind.Bytes => Value.OfBytes(value.Utf8),
        Conversion.Utf8 => Utf8.IsValid(value.AsBytes.Span) ? Value.OfUtf8(value.AsBytes) : throw Mismatch(),
        Conversion.SetToArray => Value.Of(
            value.Utf8.IsEmpty ? "{}" : $"{{{string.Join(',', $"{value}".Split(',').Select(Literals.Quoted))}}}"),
        Conversion.Coordinates => Value.Of(Shapes.Coordinates(value.Struct, column.Type) ?? throw Mismatch()),
        Conversion.Trimmed => Value.Of(Trimmed(_from.ReadNumber(value).ToString())),
        _ => Former?.Of(value) ?? value,
    };

    private static string Trimmed(string text) =>
        text.Contains('.', StringComparison.Ordinal) ? text.TrimEnd('0').TrimEnd('.') : text;

    /// <summary>A time as both databases print it in UTC, without the zeros that end its fraction.</summary>
    private string TimeText(Value value) =>
        Trimmed(value.Verbatim ?? _from.ReadTemporal(value).ToString().Replace('T', ' ').TrimEnd('Z'));

    private Guid UuidOf(Value value)
    {
        if (_from.Kind == LogicalKind.Bytes)
            return value.AsBytes.Length == UuidBytes ? new Guid(value.AsBytes.Span, bigEndian: true) : throw Mismatch();
        return Guid.TryParseExact($"{value}", value.Utf8.Length == 2 * UuidBytes ? "N" : "D", out var id) ? id
            : throw Mismatch();
    }

    private ConversionException Mismatch() => new(_from, column.Logical, Loss.Mismatch);
}
