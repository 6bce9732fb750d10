using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Millrace.Admin.Schemas;
using Millrace.Connect.Converters;
using Millrace.Connect.Data;
using Millrace.Connect.Transforms;
using Millrace.Connect.Transforms.Expressions;

namespace Millrace.Admin;

/// <summary>
/// Chooses records: by a text that stands in key, value or a header, or by a condition in the language of connectors,
/// such as <c>value.after.status == 'paid'</c>, over value, key, header, topic, partition, offset and
/// timestamp. One thread.
/// </summary>
public sealed class RecordFilter
{
    /// <summary>A text with one of these is meant as a condition; between quotation marks it is searched.</summary>
    private static readonly string[] Signs =
        ["==", "!=", "=~", "<", ">", "&&", "||", "value.", "key.", "header.", "headers.", "value[", "key[", "header["];

    private readonly byte[]? _text;
    private readonly Expression? _condition;
    private readonly FilterFields? _fields;

    private RecordFilter(byte[]? text, Expression? condition, FilterFields? fields = null) =>
        (_text, _condition, _fields) = (text, condition, fields);

    /// <summary>Names a field of the condition that no record so far has had; null if there is none.</summary>
    public string? Hint => _fields?.Hint;

    /// <summary>Records that the condition could not be applied to; they do not match.</summary>
    public long Unsuited { get; private set; }

    /// <summary>Why it could not be, the first time.</summary>
    public string? WhyUnsuited { get; private set; }

    /// <exception cref="FormatException">It is a condition with a mistake; the message says where.</exception>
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
            Unsuited++;
            WhyUnsuited ??= $"{topic}-{record.Partition}, offset {record.Offset}: {unsuited.Message}";
            return false;
        }
    }

    private bool Has(byte[]? bytes) => bytes.AsSpan().IndexOf(_text) >= 0;

    /// <summary>JSON as it is, but for the schema that some converters put around it; anything else is text.</summary>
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
                ? Value.OfJson(ConnectJson.Payload(document.RootElement).GetRawText()) : new Value(null, bytes);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return Value.Of(Encoding.UTF8.GetString(bytes));
        }
    }
}
