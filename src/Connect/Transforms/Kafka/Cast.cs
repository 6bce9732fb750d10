using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's Cast: gives fields, or the whole key or value, another primitive type.</summary>
internal sealed class Cast : PartTransform
{
    private static readonly Dictionary<string, string> Types = new(StringComparer.OrdinalIgnoreCase)
    {
        ["int8"] = "int8", ["int16"] = "int16", ["int32"] = "int32", ["int64"] = "int64", ["float32"] = "float",
        ["float64"] = "double", ["boolean"] = "boolean", ["string"] = "string",
    };

    private readonly Dictionary<string, string> _fields = new(StringComparer.Ordinal);
    private readonly string? _whole;
    private readonly bool _wraps;

    public Cast(TransformOptions options) : base(options)
    {
        _wraps = options.Choice("overflow", "fail", "fail", "wrap") == "wrap";
        var spec = options.RequiredList("spec");
        foreach (var parts in spec.Select(item => item.Split(':', StringSplitOptions.TrimEntries)))
        {
            if (parts.Length > 2 || (parts.Length == 1 && spec.Count > 1)
                || !Types.TryGetValue(parts[^1], out var type))
                options.Refuse("spec", "must look like field:type,field2:type, or be a single type; the types "
                    + $"are {string.Join(", ", Types.Keys)}");
            else if (parts.Length == 1)
                _whole = type;
            else
                _fields[parts[0]] = type;
        }
    }

    protected override (Schema?, Value) Change(ConnectRecord record, Schema? schema, Value value)
    {
        if (value.IsNull)
            return (schema, value);
        if (_whole is not null)
        {
            var whole = new Field(IsKey ? "the key" : "the value", schema ?? value.Struct!.Schema);
            return (Schemas.Get(whole.Schema, "", s => LogicalTypes.IsKafkas(s) ? Retyped(record, whole, _whole)
                : s with { Type = _whole, Default = Retyped(record, whole, _whole).Default }),
                Converted(record, whole, value, _whole));
        }
        var row = StructOf(record, value);
        var cast = Schemas.Get(row.Schema, "", s => s with
        {
            Fields = [.. s.Fields!.Select(f =>
                _fields.TryGetValue(f.Name, out var type) ? f with { Schema = Retyped(record, f, type) } : f)],
        });
        return Made(cast, Read(row).Zip(row.Schema.Fields!, (item, field) =>
            _fields.TryGetValue(field.Name, out var type) ? Converted(record, field, item, type) : item));
    }

    private Schema Retyped(ConnectRecord record, Field field, string type) => new(type)
    {
        Optional = field.Schema.Optional,
        Default = field.Schema.Default is not { } json ? null
            : System.Text.Encoding.UTF8.GetString(Converted(record, field, Value.OfJson(json), type).ToJson()),
    };

    private Value Converted(ConnectRecord record, Field field, Value value, string type)
    {
        try
        {
            return value.IsNull || value.IsUnchanged ? value : Casts.Convert(field.Schema, value, type, _wraps);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw Failure(record, $"{field.Name} ({field.Schema.Name ?? field.Schema.Type}) cannot be cast to {type}",
                field.Schema is { Type: "struct", Logical.Kind: LogicalKind.Decimal }
                    ? "set decimal.handling.mode to double or string"
                    : e is OverflowException ? "cast it to a wider type" : "correct the spec property or the row");
        }
    }
}
