using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Millrace.Client.Consuming;
using Millrace.Connect.Transforms;
using Millrace.Connect.Transforms.Expressions;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Admin.Records;

/// <summary>
/// Matches records by text in the key, value or headers, or by a condition in the connectors' expression language, such
/// as <c>value.after.status == 'paid'</c>. A condition can use value, key, header, topic, partition, offset and
/// timestamp. Not thread-safe.
/// </summary>
public sealed class RecordFilter
{
    /// <summary>A filter that contains one of these is parsed as a condition, unless it is quoted.</summary>
    private static readonly string[] Signs =
        ["==", "!=", "=~", "<", ">", "&&", "||", "value.", "key.", "header.", "headers.", "value[", "key[", "header["];

    private readonly byte[]? _text;
    private readonly Expression? _condition;
    private readonly FilterFields? _fields;

    private RecordFilter(byte[]? text, Expression? condition, FilterFields? fields = null) =>
        (_text, _condition, _fields) = (text, condition, fields);

    /// <summary>Names a field of the condition that no record so far has had; null if there is none.</summary>
    public string? Hint => _fields?.Hint;

    /// <summary>The number of records on which the condition failed to evaluate. They do not match.</summary>
    public long ErrorCount { get; private set; }

    /// <summary>The first evaluation error.</summary>
    public string? FirstError { get; private set; }

    /// <exception cref="FormatException">The condition is invalid; the message gives the position.</exception>
    public static RecordFilter Parse(string text)
    {
        if (text is ['"' or '\'', .., _] && text[0] == text[^1])
            return new RecordFilter(Encoding.UTF8.GetBytes(text[1..^1]), null);
        if (!Signs.Any(sign => text.Contains(sign, StringComparison.Ordinal)))
            return new RecordFilter(Encoding.UTF8.GetBytes(text), null);
        try
        {
            return new RecordFilter(null, ExpressionParser.Parse(text), new FilterFields(text));
        }
        catch (ExpressionException wrong)
        {
            throw new FormatException($"{text}: the condition {wrong.Message}", wrong);
        }
    }

    public bool Matches(ReadRecord record, string topic)
    {
        if (_text is not null)
            return Has(record.KeyJson ?? record.Key) || Has(record.ValueJson ?? record.Value)
                || record.Headers.Any(header => Has(header.Value) || Has(Encoding.UTF8.GetBytes(header.Key)));
        try
        {
            var opened = new ConnectRecord(topic)
            {
                Partition = record.Partition,
                Offset = record.Offset,
                Timestamp = record.Timestamp.ToUnixTimeMilliseconds(),
                Key = Open(record.KeyJson ?? record.Key),
                Value = Open(record.ValueJson ?? record.Value),
                Headers = [.. record.Headers.Select(h => new RecordHeader(h.Key, Schema.String, Open(h.Value)))],
            };
            _fields!.Observe(opened);
            return Operators.IsTrue(_condition!.Evaluate(opened));
        }
        catch (Exception unsuited) when (unsuited is ExpressionException or InvalidOperationException)
        {
            ErrorCount++;
            FirstError ??= $"{topic}-{record.Partition}, offset {record.Offset}: {unsuited.Message}";
            return false;
        }
    }

    private bool Has(byte[]? bytes) => bytes.AsSpan().IndexOf(_text) >= 0;

    /// <summary>Parses JSON and unwraps a schema envelope. Anything else becomes text.</summary>
    private static Value Open(byte[]? bytes)
    {
        if (bytes is null)
            return default;
        if (!Utf8.IsValid(bytes))
            return Value.Of(Convert.ToHexStringLower(bytes));
        try
        {
            using var document = JsonDocument.Parse(bytes);
            return document.RootElement.ValueKind == JsonValueKind.Object
                && document.RootElement.TryGetProperty("schema", out _)
                && document.RootElement.TryGetProperty("payload", out _)
                ? Plain(null, JsonChanges.Read(bytes)) : Value.OfJson(bytes);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return Value.Of(Encoding.UTF8.GetString(bytes));
        }
    }

    /// <summary>A value as its JSON has it, but with decimals as numbers.</summary>
    private static Value Plain(Schema? schema, Value value) => value switch
    {
        _ when DataType.Of(schema) is { Kind: LogicalKind.Decimal } type && type.IsEncoded(value) =>
            Value.OfJson(type.Text(value)!),
        { Struct: { } row } => Value.OfEntries([.. row.Schema.Fields!.Zip(row.Values,
            (field, member) => KeyValuePair.Create(Value.Of(field.Name), Plain(field.Schema, member)))]),
        { Kind: DataKind.Array } => Value.OfItems([.. value.Items.Select(item => Plain(schema?.Items, item))]),
        _ => Value.OfJson(value.ToJson()),
    };
}
