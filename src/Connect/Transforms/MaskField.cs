using System.Globalization;
using Millrace.Connect.Data;

namespace Millrace.Connect.Transforms;

/// <summary>Kafka Connect's MaskField: fields of the key or value become empty, zero, false, or a given text.</summary>
internal sealed class MaskField : ITransform
{
    private readonly IReadOnlyList<string> _fields;
    private readonly string? _replacement;
    private readonly bool _inKey;

    public MaskField(TransformOptions options)
    {
        _inKey = RecordPart.IsKey(options);
        options.Required("fields");
        _fields = options.List("fields");
        _replacement = options.Optional("replacement");
        options.Flag("replace.null.with.default", true);
    }

    public ConnectRecord Apply(ConnectRecord record)
    {
        if ((_inKey ? record.Key : record.Value).Struct is not { } row)
            return record;
        var masked = Value.Of(new Struct(row.Schema, [.. row.Values.Select((value, i) =>
            _fields.Contains(row.Schema.Fields![i].Name) && !row.At(i).IsNull
                ? Masked(row.Schema.Fields[i]) : value)]));
        return _inKey ? record with { Key = masked } : record with { Value = masked };
    }

    public ConnectRecord Locate(ConnectRecord row) => _inKey ? Apply(row) with { } : row;

    private Value Masked(Field field)
    {
        if (field.Schema.Type == "struct")
            return default;
        if (_replacement is not null && field.Schema.Type == "string")
            return Value.Of(_replacement);
        if (_replacement is not null && field.Schema.Type is not ("boolean" or "bytes" or "array" or "map")
            && double.TryParse(_replacement, CultureInfo.InvariantCulture, out _))
            return Value.OfJson(_replacement);
        return Value.OfJson(field.Schema.Type switch
        {
            "string" => "\"\"",
            "boolean" => "false",
            "bytes" => field.Schema.Name is null ? "\"\"" : "\"AA==\"",
            "array" => "[]",
            "map" => "{}",
            "float" or "double" => "0.0",
            _ => "0",
        });
    }
}

/// <summary>The part of a record that a transform of Kafka Connect is for: its type ends in $Key or $Value.</summary>
internal static class RecordPart
{
    public static bool IsKey(TransformOptions options) => options.Part switch
    {
        "Key" => true,
        "Value" => false,
        _ => throw options.Wrong("type", "must end in $Key or $Value"),
    };
}
