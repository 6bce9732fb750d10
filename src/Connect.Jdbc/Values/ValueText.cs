using System.Globalization;
using System.Text;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>
/// Turns a field's value into the text that a column's type parses: exact numbers, ISO 8601, hexadecimal bytes, JSON
/// and PostgreSQL's literals. A value that would be misread or rounded throws <see cref="FormatException"/>.
/// </summary>
/// <param name="zone">The zone in which an instant is written to a column without one.</param>
/// <param name="adjust">The dialect's last change to the text for a kind of column.</param>
internal sealed class ValueText(TimeZoneInfo zone, Func<SqlKind, string, string> adjust)
{
    public string? Of(Schema schema, SqlKind kind, Value value, Column column)
    {
        if (value.IsNull)
            return null;
        if (kind == column.Kind && value.Verbatim is { } verbatim)
            return verbatim;
        var text = kind == SqlKind.Array && column.Kind == SqlKind.Array
            ? adjust(SqlKind.Array, ArrayLiteral(schema, value, column.Type)) : Of(schema, kind, value, column.Kind);
        if (text.Length > column.MaxLength && text.TrimEnd(' ').EnumerateRunes().Count() > column.MaxLength)
            throw new FormatException($"the value is too long for the column's type {column.Declared}");
        if (column.Scale is { } scale && value.Kind != DataKind.Integer && (kind != SqlKind.Float || scale == 0)
            && text.AsSpan().ContainsAny('.', 'e', 'E') && FractionDigits(text) > scale)
            throw new FormatException($"the column's type {column.Declared} would round the value");
        return text;
    }

    private string Of(Schema schema, SqlKind kind, Value value, SqlKind column) => adjust(column, kind switch
    {
        _ when column == SqlKind.Binary => Convert.ToHexString(Bytes(schema, kind, value).Span),
        _ when column == SqlKind.Map && kind is SqlKind.Json or SqlKind.Map or SqlKind.Struct => Hstore(
            Value.OfJson(Logical.Text(schema, value)!)),
        SqlKind.Boolean => column is SqlKind.Text or SqlKind.Json ? value.Text! : value.AsBoolean ? "1" : "0",
        SqlKind.Integer when column.IsTemporal() => throw new FormatException("the value is a number without a logical "
            + "type, so its unit is unknown. Read the topic with schemas, or convert it with TimestampConverter"),
        SqlKind.Integer when column == SqlKind.Bits => Convert.ToString(value.AsInt64, 2),
        SqlKind.Text when column.IsNumeric() => value.Text switch
        {
            "NAN" => "NaN",
            "POSITIVE_INFINITY" => "Infinity",
            "NEGATIVE_INFINITY" => "-Infinity",
            var text => text!,
        },
        SqlKind.Text when column == SqlKind.Json && schema.IsInferred && !IsJson(value) =>
            Encoding.UTF8.GetString(value.ToJson()),
        SqlKind.Bits => BitString(schema, value),
        _ when kind.IsTemporal() => column.IsNumeric() && value.Kind == DataKind.Integer ? value.Text!
            : Times.Text(schema, kind, value, column, zone),
        SqlKind.Spatial or SqlKind.Shape when column != SqlKind.Json => Shapes.Text(value.Struct
            ?? throw new FormatException("the value is not a geometry"), column == SqlKind.Spatial),
        SqlKind.Vector when value.Struct is { } sparse && column != SqlKind.Json => "{" + string.Join(',',
            sparse["vector"].Entries.Select(entry => $"{entry.Key}:{entry.Value}")) + $"}}/{sparse["dimensions"]}",
        SqlKind.Array or SqlKind.Vector when column == SqlKind.Array => ArrayLiteral(schema, value),
        SqlKind.Struct when column == SqlKind.Struct => "(" + string.Join(',', value.Struct!.Schema.Fields!
            .Zip(value.Struct.Values, (field, member) => member.IsNull ? "" : Member(field.Schema, member))) + ")",
        _ => Logical.Text(schema, value)!,
    });

    private static ReadOnlyMemory<byte> Bytes(Schema schema, SqlKind kind, Value value) => kind switch
    {
        SqlKind.Binary => value.AsBytes,
        SqlKind.Bits => value.AsBytes.ToArray().Reverse().ToArray(), // the event's bytes are little-endian
        SqlKind.Spatial or SqlKind.Shape when value.Struct is { } shape => shape["wkb"].AsBytes,
        SqlKind.Text when schema.IsInferred => value.AsBytes,
        _ => Encoding.UTF8.GetBytes(Logical.Text(schema, value)!),
    };

    private static int FractionDigits(string text)
    {
        var (unscaled, scale) = Logical.Decimal(null, Value.Of(text));
        var digits = unscaled.ToString(CultureInfo.InvariantCulture);
        return unscaled.IsZero ? 0 : scale - (digits.Length - digits.TrimEnd('0').Length);
    }

    private static bool IsJson(Value text)
    {
        try
        {
            System.Text.Json.JsonDocument.Parse(text.Utf8).Dispose();
            return true;
        }
        catch (System.Text.Json.JsonException)
        {
            return false;
        }
    }

    private static string BitString(Schema schema, Value value)
    {
        const int MaxBits = 83_886_080; // PostgreSQL's limit; Debezium gives a larger length for no limit
        var bits = string.Concat(value.AsBytes.ToArray().Reverse().Select(b => $"{b:B8}")).TrimStart('0');
        return bits.PadLeft(schema.Number("length") is int length and > 0 and <= MaxBits ? length : 1, '0');
    }

    private static string Quoted(string text) =>
        $"\"{text.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static string Hstore(Value map) => string.Join(',', map.Entries.Select(
        entry => $"{Quoted(entry.Key.Text!)}=>{(entry.Value.Text is { } text ? Quoted(text) : "NULL")}"));

    /// <param name="columnType">PostgreSQL's name of the array's type; empty for a member of another value.</param>
    private string ArrayLiteral(Schema schema, Value array, string columnType = "")
    {
        // Events have these elements as geometries and as JSON, which their types do not parse.
        SqlKind? element = columnType.Split('.')[^1] switch
        {
            "lseg[]" or "box[]" or "path[]" or "polygon[]" => SqlKind.Shape,
            "hstore[]" => SqlKind.Map,
            _ => null,
        };
        var items = array.Items.Select(item => item.Kind switch
        {
            DataKind.Null => "NULL",
            DataKind.Array => ArrayLiteral(schema.Items ?? schema, item, columnType),
            _ => Member(schema.Items ?? Schema.String, item, element),
        });
        return "{" + string.Join(columnType == "box[]" ? ';' : ',', items) + "}";
    }

    /// <summary>An element of an array or a composite. Without a column's kind it is taken to have its own.</summary>
    private string Member(Schema schema, Value value, SqlKind? column = null)
    {
        var kind = SqlKinds.Of(schema);
        return Quoted(Of(schema, kind, value, column ?? kind));
    }
}
