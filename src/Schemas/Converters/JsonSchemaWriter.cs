using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Turns a typed value into the JSON that a user's own JSON Schema asks for: a decimal is a number or its digits, and
/// a time is ISO 8601 text or its count. A value that has no form among the allowed types is refused.
/// </summary>
/// <param name="dropsUnknown">Whether fields that an object does not declare are left out.</param>
internal readonly struct JsonSchemaWriter(bool dropsUnknown)
{
    /// <exception cref="FieldException">The value does not fit.</exception>
    public Value Write(JsonPart to, Schema? from, Value value)
    {
        var json = value.IsNull ? value : Converted(to, from, value);
        var type = TypeOf(json);
        return to.Allows(type) ? json : throw new FieldException(null, $"the value is {(json.IsNull ? "null"
            : $"of type {DataType.Of(from)}")}, but its JSON Schema allows {$"{to.Types}".ToLowerInvariant()}");
    }

    private static JsonTypes TypeOf(Value json) => json.Kind switch
    {
        DataKind.Null => JsonTypes.Null,
        DataKind.Boolean => JsonTypes.Boolean,
        DataKind.Integer => JsonTypes.Integer,
        DataKind.Number when json.Utf8.Span is var digits && !digits.ContainsAny("eE"u8)
            && (!digits.Contains((byte)'.') || digits.TrimEnd((byte)'0')[^1] == '.') => JsonTypes.Integer,
        DataKind.Number => JsonTypes.Number,
        DataKind.Array => JsonTypes.Array,
        DataKind.Map => JsonTypes.Object,
        _ => JsonTypes.String,
    };

    private static Value TimeOf(JsonPart to, DataType type, Value value)
    {
        var format = $"{to.Keyword("format")}";
        var isCounted = value.Kind == DataKind.Integer && to.Allows(JsonTypes.Integer);
        if (!to.Allows(JsonTypes.String) || (isCounted && format.Length == 0))
            return value;
        var time = type.ReadTemporal(value);
        var isTimestamp = time.Kind is LogicalKind.Timestamp or LogicalKind.ZonedTimestamp;
        var fits = format switch
        {
            "date" => time.Kind == LogicalKind.Date && time.Infinity == 0,
            "date-time" => isTimestamp && time.Infinity == 0,
            "time" => time.Kind is LogicalKind.Time or LogicalKind.ZonedTime,
            _ => true,
        };

        // RFC 3339 needs an offset, and Kafka Connect counts a timestamp without one in UTC.
        return !fits ? throw new FieldException(null, $"the value is of type {type}, but its format is {format}")
            : Value.Of(format == "date-time" && time.OffsetSeconds is null ? $"{time}Z" : $"{time}");
    }

    private Value Converted(JsonPart to, Schema? from, Value value)
    {
        var type = DataType.Of(from);
        if (JsonSchemaTypes.IsAny(from) || (type.Kind == LogicalKind.Json && !to.Allows(JsonTypes.String)))
            return Codec.OfJsonText(value);
        if (type.Kind == LogicalKind.Decimal && type.ReadNumber(value) is var number)
            return number.Special is null && to.Allows(JsonTypes.Integer) ? Value.OfJson($"{number}")
                : Value.Of($"{number}");
        if (type.IsTemporal && type.Kind != LogicalKind.Duration)
            return TimeOf(to, type, value);
        var writer = this;
        return value.Kind switch
        {
            DataKind.Struct => ObjectOf(to, value.Struct!.Schema.Fields!.Zip(value.Struct.Values)),
            DataKind.Map => ObjectOf(to, value.Entries.Select(
                entry => (new Field(entry.Key.ToString(), from?.Values ?? Schema.String), entry.Value))),
            DataKind.Array => Value.OfItems([.. value.Items.Select(item => writer.Write(to.Items, from?.Items, item))]),
            _ => value,
        };
    }

    private Value ObjectOf(JsonPart to, IEnumerable<(Field Field, Value Value)> members)
    {
        var written = new OrderedDictionary<string, Value>();
        foreach (var ((name, schema), value) in members)
        {
            var declared = to.Properties.GetValueOrDefault(name);
            var part = declared ?? to.Others;
            var isDropped = declared is null && dropsUnknown && to.Properties.Count > 0;
            if (isDropped || (value.IsNull && !part.Allows(JsonTypes.Null) && !to.Required.Contains(name)))
                continue;
            try
            {
                written[name] = Write(part, schema, value);
            }
            catch (FormatException wrong)
            {
                throw (wrong as FieldException ?? new FieldException(null, wrong.Message)).In(name);
            }
        }
        return to.Required.FirstOrDefault(name => !written.ContainsKey(name)) is { } missing
            ? throw new FieldException(missing, "the value is missing, but is required")
            : Value.OfEntries([.. written.Select(it => KeyValuePair.Create(Value.Of(it.Key), it.Value))]);
    }
}
