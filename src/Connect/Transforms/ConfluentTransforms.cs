using Millrace.Base;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>Confluent's TombstoneHandler: drops each tombstone, or fails on it.</summary>
internal sealed class TombstoneHandler(TransformOptions options) : ITransform
{
    private readonly string _behavior = options.Choice("behavior", "warn", "ignore", "warn", "fail");
    private bool _hasWarned;

    public ConnectRecord? Apply(ConnectRecord record)
    {
        if (!record.Value.IsNull)
            return record;
        if (_behavior == "fail")
            throw options.Failure(record, "it is a tombstone", "set its behavior to ignore");
        if (_behavior == "warn" && !_hasWarned)
            options.Log($"{options.Name.As("transform")} drops tombstones, the first in {record.Topic.As("topic")}");
        _hasWarned = true;
        return null;
    }
}

/// <summary>Confluent's ExtractTopic: takes the topic's name from the key, the value or a header.</summary>
internal sealed class ExtractTopic : ITransform
{
    private readonly TransformOptions _options;
    private readonly string? _field;
    private readonly bool _skipsMissing;

    public ExtractTopic(TransformOptions options)
    {
        _options = options;
        _field = options.Part == "Header" ? options.Required("field") : options.Optional("field");
        _skipsMissing = options.Flag("skip.missing.or.null", false);
        if (options.Text("field.format", "PLAIN").ToUpperInvariant() != "PLAIN")
            options.Refuse("field.format", "is not supported; put Flatten before it, and use PLAIN");
        if (options.Part is not ("Key" or "Value" or "Header"))
            throw options.Wrong("type", "must end in $Key, $Value or $Header");
    }

    public ConnectRecord Apply(ConnectRecord record)
    {
        var name = _options.Part == "Header" ? record.Header(_field!)?.Value ?? default
            : FieldOf(_options.Part == "Key" ? record.Key : record.Value);
        if (name.Kind == DataKind.String && name.Text is [_, ..] topic)
            return record with { Topic = topic };
        return name.IsNull && _skipsMissing ? record : throw _options.Failure(record,
            name.IsNull ? "the topic's name is missing or null" : "the topic's name is empty or not text",
            name.IsNull ? "set skip.missing.or.null=true" : "choose a field with text");
    }

    public ConnectRecord? Locate(ConnectRecord row) => _options.Part == "Key" ? Apply(row) : null;

    private Value FieldOf(Value data) => _field is null ? data : data.Struct?[_field] ?? default;
}
