using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Millrace.Protocol.Records;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// The JSON that a program reads exactly without a schema, also where all numbers are doubles. It has the texts of
/// <see cref="Logical"/>, and differs from it in these points:
/// 1. A decimal is a string, and so is an integer beyond <see cref="MaxExactInteger"/>.
/// 2. A JSON document is nested.
/// 3. A value that its type does not hold, such as NaN in a decimal, is a string with the source's text.
/// </summary>
public static class PlainJson
{
    /// <summary>JavaScript's Number.MAX_SAFE_INTEGER.</summary>
    public const long MaxExactInteger = (1L << 53) - 1;

    /// <summary>A deeper document stays a string, so that its event is within System.Text.Json's 64 levels.</summary>
    private const int MaxDocumentDepth = 56;
    private const int Int128Bytes = 16;
    private const int Int128Digits = 39;

    [ThreadStatic]
    private static JsonOutput? _payload;

    /// <summary>Writes a typed value or row. Unchanged fields are left out.</summary>
    /// <exception cref="FormatException">The value does not fit its schema.</exception>
    public static void Write(Schema? schema, Value value, JsonOutput output)
    {
        if (value.Verbatim is { } text)
        {
            output.String(text);
        }
        else if (value.Struct is { Original.IsNull: false } read)
        {
            read.Original.WriteJson(output);
        }
        else if (value.Struct is { } row && row.Schema.Logical.Kind == LogicalKind.Struct)
        {
            WriteRow(row, output);
        }
        else if (value.Kind is DataKind.String or DataKind.Bytes && !JsonSchemaTypes.IsAny(schema)
            && DataType.Of(schema).Kind is LogicalKind.String or LogicalKind.Bytes)
        {
            value.WriteJson(output); // Each thread would keep the buffer of a large value.
        }
        else
        {
            var payload = _payload ??= new JsonOutput();
            payload.Clear();
            value.WriteJson(payload);
            WritePayload(schema ?? value.Struct?.Schema, payload.Written, output);
        }
    }

    /// <summary>Writes a value that is given as the payload of Kafka Connect's JsonConverter.</summary>
    public static void WritePayload(Schema? schema, ReadOnlySpan<byte> json, JsonOutput output)
    {
        var type = DataType.Of(schema);
        var isText = json[0] == '"';
        if (schema is null || json.SequenceEqual("null"u8))
            output.Raw(json);
        else if (type.Kind == LogicalKind.Decimal)
            WriteDecimal(schema, json, output);
        else if (type is { IsTemporal: true, Kind: not LogicalKind.Duration } && !isText)
            WriteTime(schema, json, output);
        else if (isText && (type.Kind == LogicalKind.Json || JsonSchemaTypes.IsAny(schema)))
            WriteDocument(json, output);
        else if (json[0] is (byte)'{' or (byte)'[')
            WriteContainer(schema, json, output);
        else if (schema.Type == "int64" && IntegerOf(json) is > MaxExactInteger or < -MaxExactInteger)
            output.String(json);
        else
            output.Raw(json);
    }

    /// <summary>Whether <see cref="WritePayload"/> leaves every value of a schema as it is.</summary>
    internal static bool IsAsInPayload(Schema schema) =>
        schema.Type is "string" or "boolean" or "int8" or "int16" or "int32" && !JsonSchemaTypes.IsAny(schema)
        && DataType.Of(schema) is { IsTemporal: false, Kind: not (LogicalKind.Decimal or LogicalKind.Json) };

    /// <summary>Returns the schema of a struct's member; null if it has no such field.</summary>
    /// <param name="name">In JSON, with its quotation marks.</param>
    /// <param name="position">The member's position, which is usually that of its field.</param>
    internal static Schema? FieldOf(Schema owner, ReadOnlySpan<byte> name, int position)
    {
        var labels = owner.Labels;
        for (var tried = 0; tried < labels.Length; tried++)
        {
            var index = (position + tried) % labels.Length;
            if (labels[index].AsSpan().TrimStart((byte)',')[..^1].SequenceEqual(name))
                return owner.Fields![index].Schema;
        }
        return null;
    }

    private static long? IntegerOf(ReadOnlySpan<byte> json) =>
        Utf8Parser.TryParse(json, out long number, out var length) && length == json.Length ? number : null;

    private static void WriteRow(Struct row, JsonOutput output)
    {
        output.Raw((byte)'{');
        var start = output.Length;
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (row.Values[i].IsUnchanged)
                continue;
            ReadOnlySpan<byte> label = row.Schema.Labels[i];
            output.Raw(output.Length > start ? label : label.TrimStart((byte)','));
            Write(row.Schema.Fields![i].Schema, row.Values[i], output);
        }
        output.Raw((byte)'}');
    }

    /// <summary>A map whose keys are not strings stays an array of pairs.</summary>
    private static void WriteContainer(Schema schema, ReadOnlySpan<byte> json, JsonOutput output, bool isPair = false)
    {
        output.Raw(json[0]);
        var position = 0;
        for (var member = new JsonMembers(json); member.MoveNext(); position++)
        {
            member.WriteLabel(output);
            if (isPair)
                WritePayload(position == 0 ? schema.Keys : schema.Values, member.Json, output);
            else if (schema.Keys is not null && member.Name.IsEmpty)
                WriteContainer(schema, member.Json, output, isPair: true);
            else if ((schema.Items ?? schema.Values) is { } element)
                WritePayload(element, member.Json, output);
            else
                WritePayload(FieldOf(schema, member.Name, position), member.Json, output);
        }
        output.Raw(json[^1]);
    }

    private static void WriteTime(Schema schema, ReadOnlySpan<byte> json, JsonOutput output)
    {
        if (IntegerOf(json) is not { } units)
        {
            WriteText(schema, json, output);
            return;
        }
        Span<char> text = stackalloc char[Temporal.MaxTextLength];
        Span<byte> utf8 = stackalloc byte[Temporal.MaxTextLength];
        var length = schema.Logical.ReadTemporal(Value.Of(units)).Write(text);
        output.String(utf8[..Encoding.ASCII.GetBytes(text[..length], utf8)]);
    }

    private static void WriteDecimal(Schema schema, ReadOnlySpan<byte> json, JsonOutput output)
    {
        var type = schema.Logical;
        var isWritten = json[0] == '{'
            ? TryWriteDecimal(JsonMembers.Find(json, "value"u8), IntegerOf(JsonMembers.Find(json, "scale"u8)), output)
            : type.IsUnscaledBytes && TryWriteDecimal(json, type.Scale, output);
        if (!isWritten)
            WriteText(schema, json, output);
    }

    /// <summary>Writes a decimal of at most 128 bits without allocating.</summary>
    private static bool TryWriteDecimal(ReadOnlySpan<byte> base64, long? scale, JsonOutput output)
    {
        Span<byte> bytes = stackalloc byte[Int128Bytes];
        if (scale is not (>= 0 and <= Int128Digits) || base64 is not [(byte)'"', _, .., (byte)'"']
            || Base64.DecodeFromUtf8(base64[1..^1], bytes, out _, out var count) != OperationStatus.Done)
            return false;
        Int128 unscaled = unchecked((sbyte)bytes[0]);
        foreach (var next in bytes[1..count])
            unscaled = (unscaled << 8) | next;
        Span<byte> text = stackalloc byte[Int128Digits + 1];
        unscaled.TryFormat(text, out var length, provider: CultureInfo.InvariantCulture);
        var digits = text[..length].TrimStart((byte)'-');
        var whole = digits.Length - (int)scale.Value;
        output.Raw(unscaled < 0 ? "\"-"u8 : "\""u8);
        if (whole > 0)
            output.Raw(digits[..whole]);
        else
            output.Raw((byte)'0');
        if (scale > 0)
            output.Raw((byte)'.');
        for (; whole < 0; whole++)
            output.Raw((byte)'0');
        output.Raw(digits[whole..]);
        output.Raw((byte)'"');
        return true;
    }

    private static void WriteText(Schema schema, ReadOnlySpan<byte> json, JsonOutput output) =>
        output.String(schema.Logical.Text(JsonPayload.Open(schema, json.ToArray()))!);

    private static void WriteDocument(ReadOnlySpan<byte> quoted, JsonOutput output)
    {
        var reader = new Utf8JsonReader(quoted);
        reader.Read();
        var buffer = RecordPool.Rent(quoted.Length);
        var document = buffer.AsSpan(0, reader.CopyString(buffer.AsSpan()));
        if (IsDocument(document))
        {
            // Valid JSON has line breaks only between tokens, and tools expect one event in each line.
            document.Replace((byte)'\n', (byte)' ');
            document.Replace((byte)'\r', (byte)' ');
            output.Raw(document);
        }
        else
        {
            output.Raw(quoted);
        }
        RecordPool.Return(buffer);
    }

    /// <summary>A mask or a truncation can leave other text in a column of JSON.</summary>
    private static bool IsDocument(ReadOnlySpan<byte> text)
    {
        try
        {
            var reader = new Utf8JsonReader(text, new JsonReaderOptions { MaxDepth = MaxDocumentDepth });
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
