using System.Globalization;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's MaskField: fields of the key or value become empty, zero, false, or a given text.</summary>
internal sealed class MaskField(TransformOptions options) : PartTransform(options)
{
    private readonly IReadOnlyList<string> _fields = options.RequiredList("fields");
    private readonly string? _replacement = options.Optional("replacement");
    private readonly bool _isInSink = options.IsInSink;

    protected override (Schema?, Value) Change(ConnectRecord record, Schema? schema, Value value)
    {
        if (value.Struct is not { Schema.Fields: { } fields } row)
            return (schema, value);
        WarnIfMissing(record, row, _fields);
        return Made(row.Schema, Read(row).Select((field, i) =>
            _fields.Contains(fields[i].Name) && IsMasked(field) ? Masked(fields[i].Schema) : field));
    }

    /// <summary>
    /// An unchanged value is not null, so a sink knows its mask. A source's event may have null in its place, so the
    /// field must stay unchanged there.
    /// </summary>
    private bool IsMasked(Value field) => !field.IsNull && (_isInSink || !field.IsUnchanged);

    /// <summary>Returns the masked value. A replacement that does not fit the type is ignored; Kafka fails.</summary>
    private Value Masked(Schema schema)
    {
        if (_replacement is not null && schema.Type == "string")
            return Value.Of(_replacement);
        _ = decimal.TryParse(_replacement, NumberStyles.Float, CultureInfo.InvariantCulture, out var number);
        return schema.Type switch
        {
            "struct" => default,
            "boolean" => Value.OfJson("false"),
            "array" => Value.OfJson("[]"),
            "map" => Value.OfJson("{}"),
            "bytes" when LogicalTypes.IsDecimal(schema) => Value.OfBytes(
                ExactNumber.Parse(Invariant(number)).At(LogicalTypes.ScaleOf(schema)).ToByteArray(isBigEndian: true)),
            "string" or "bytes" => Value.Of(""),
            "float" or "double" => Casts.Convert(Schema.String, Value.Of(Invariant(number)), schema.Type),
            _ => Value.OfJson(Invariant(decimal.Truncate(number))),
        };
    }

    private static string Invariant(decimal number) => number.ToString(CultureInfo.InvariantCulture);
}
