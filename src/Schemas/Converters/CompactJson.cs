using System.Buffers;
using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Reads the objects of one struct's schema as converters write them: with all members, and in their order.
/// It compares the bytes between the values instead of parsing them. It returns what <see cref="TypedJson"/> or
/// <see cref="InferredSchemas"/> would, or null to leave the record to them. The fields of a record in a
/// <see cref="BatchBuffer"/> are put there too. Owned by one task.
/// </summary>
internal sealed class CompactJson(Schema schema, bool replaceNull, ConditionalWeakTable<Schema, CompactJson> readers)
{
    private const int MaxDigits = 19;

    /// <summary>A remembered object keeps its whole record in memory.</summary>
    private const int MaxRememberedBytes = 8192;

    private static readonly SearchValues<byte> EndOfPlainText =
        SearchValues.Create([(byte)'"', (byte)'\\', .. Enumerable.Range(0, ' ').Select(control => (byte)control)]);

    private readonly Member[] _members =
        [.. schema.Fields!.Select((field, index) => new Member(field, schema.Labels[index], replaceNull, readers))];

    private Value _lastText;
    private Struct? _last;

    /// <summary>Returns a task's one reader of a schema, which all tables with such a struct share.</summary>
    public static CompactJson Of(Schema schema, bool replaceNull, ConditionalWeakTable<Schema, CompactJson> readers) =>
        readers.GetValue(schema, it => new CompactJson(it, replaceNull, readers));

    /// <param name="json">Valid UTF-8, which the values refer to.</param>
    public Struct? Read(ReadOnlyMemory<byte> json)
    {
        try
        {
            var at = 0;
            var read = ReadObject(json.Span, Value.OfUtf8(json), ref at);
            return at == json.Length ? read : null;
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException)
        {
            return null; // the general reader names the place
        }
    }

    /// <summary>Returns the length of the whole number at the start; 0 if there is none, or it is unusual.</summary>
    private static int ReadInteger(ReadOnlySpan<byte> json, out long number)
    {
        var first = json[0] == '-' ? 1 : 0;
        var end = first;
        var magnitude = 0UL;
        for (; end < json.Length && (uint)(json[end] - '0') is var digit and <= 9; end++)
            magnitude = (magnitude * 10) + digit;
        number = first == 0 ? (long)magnitude : -(long)magnitude;
        if (end - first is 0 or > MaxDigits || magnitude > long.MaxValue)
            return 0;
        var hasLeadingZero = json[first] == '0' && end > 1;
        return hasLeadingZero ? 0 : end;
    }

    /// <summary>Unescapes text or decodes Base64 into the record's buffer.</summary>
    private static bool TryDecode(Member member, ref Utf8JsonReader reader, BatchBuffer buffer, ref Value value)
    {
        var isBase64 = member.Field.Schema.Type == "bytes" && !reader.ValueIsEscaped;
        if (reader.TokenType != JsonTokenType.String || !(isBase64 || member.Kind == DataKind.String))
            return false;
        var decoded = buffer.AllocateBytes(reader.ValueSpan.Length);
        if (!isBase64)
            value = Value.OfUtf8(decoded[..reader.CopyString(decoded.Span)]);
        else if (Base64.DecodeFromUtf8(reader.ValueSpan, decoded.Span, out _, out var length) == OperationStatus.Done)
            value = Value.OfBytes(decoded[..length]);
        else
            return false;
        return true;
    }

    /// <param name="text">The same bytes, as the string that values are parts of.</param>
    private Struct? ReadObject(ReadOnlySpan<byte> json, in Value text, ref int position)
    {
        var at = position;
        if (json[at..] is not [(byte)'{', ..])
            return null;
        at++;
        var members = _members;
        var buffer = text.Buffer;
        var fields = buffer?.AllocateValues(members.Length) ?? new Value[members.Length];
        var values = fields.AsSpan();
        for (var i = 0; i < members.Length; i++)
        {
            var member = members[i];
            if (!json[at..].StartsWith(member.Label) && !member.TryRespell(json[at..]))
                return null;
            at += member.Label.Length;
            var length = at < json.Length ? ReadValue(member, json, text, at, ref values[i]) : 0;
            if (length == 0)
                return null;
            at += length;
        }
        position = at + 1;
        return json[at..] is [(byte)'}', ..] ? new Struct(schema, fields, buffer) : null;
    }

    /// <summary>Returns the length of the value; 0 if it cannot be read here.</summary>
    private int ReadValue(Member member, ReadOnlySpan<byte> json, in Value text, int at, ref Value value)
    {
        var rest = json[at..];
        if (rest.StartsWith("null"u8) && member.KeepsNull)
            return "null"u8.Length;
        switch (member.Kind)
        {
            case DataKind.String when rest[0] == '"' && rest[1..].IndexOfAny(EndOfPlainText) is var length and >= 0
                && rest[length + 1] == '"':
                value = text.Substring(at + 1, length);
                return length + 2;
            case DataKind.Integer when ReadInteger(rest, out var number) is var length and > 0
                && number >> (member.Bits - 1) is 0 or -1:
                value = Value.Of(number);
                return length;
            case DataKind.Struct when rest[0] == '{':
                return member.Inner!.ReadNested(json, text, at, ref value);
            default:
                return ReadOther(member, text.Utf8[at..], ref value);
        }
    }

    /// <summary>
    /// An object with the bytes of the previous one, as a snapshot's source block, is not read again. Only records of
    /// one buffer share it, because another may be released earlier.
    /// </summary>
    private int ReadNested(ReadOnlySpan<byte> json, in Value text, int start, ref Value value)
    {
        if (_last is not null && _lastText.Buffer == text.Buffer && json[start..].StartsWith(_lastText.Utf8.Span))
        {
            value = Value.Of(_last);
            return _lastText.Utf8.Length;
        }
        var end = start;
        if (ReadObject(json, text, ref end) is not { } read)
            return 0;
        if (json.Length <= MaxRememberedBytes)
        {
            _last = read;
            _lastText = text.Substring(start, end - start);
        }
        value = Value.Of(read);
        return end - start;
    }

    private int ReadOther(Member member, ReadOnlyMemory<byte> json, ref Value value)
    {
        var reader = new Utf8JsonReader(json.Span);
        reader.Read();
        if (BatchBuffer.Of(json) is { } buffer && TryDecode(member, ref reader, buffer, ref value))
            return (int)reader.BytesConsumed;
        if (!schema.IsInferred)
        {
            value = new TypedJson(json, replaceNull).Read(member.Field.Schema, member.Field.Name, ref reader);
            return (int)reader.BytesConsumed;
        }

        // A value of another kind has another inferred schema, and an array's depends on its items.
        if (reader.TokenType is JsonTokenType.StartArray or JsonTokenType.StartObject)
            return 0;
        value = Value.Read(json, ref reader);
        return value.Kind == member.Kind ? (int)reader.BytesConsumed : 0;
    }

    private sealed class Member
    {
        public Member(Field field, byte[] label, bool replaceNull, ConditionalWeakTable<Schema, CompactJson> readers)
        {
            var type = field.Schema;
            Label = label;
            Field = field;
            Bits = type.Type switch { "int8" => 8, "int16" => 16, "int32" => 32, "int64" => 64, _ => 0 };
            Kind = type.Type switch
            {
                "string" => DataKind.String,
                "boolean" => DataKind.Boolean,
                "double" => DataKind.Number,
                "struct" => DataKind.Struct,
                _ => Bits > 0 ? DataKind.Integer : null,
            };
            Inner = Kind == DataKind.Struct ? Of(type, replaceNull, readers) : null;
            KeepsNull = type.IsInferred ? Kind == DataKind.String
                : type.Optional && (!replaceNull || type.Default is null);
        }

        public Field Field { get; }

        /// <summary>The bytes before the value: a comma, the name and a colon.</summary>
        public byte[] Label { get; private set; }

        /// <summary>Null for a type that only the general reader knows.</summary>
        public DataKind? Kind { get; }

        public int Bits { get; }

        public CompactJson? Inner { get; }

        /// <summary>Whether JSON's null is a null value of this schema.</summary>
        public bool KeepsNull { get; }

        /// <summary>Takes the label of a writer that escapes the name in another way, or adds spaces.</summary>
        public bool TryRespell(ReadOnlySpan<byte> json)
        {
            var separator = Label[0] == ',' ? ","u8 : ""u8;
            if (!json.StartsWith(separator) || json[separator.Length..].TrimStart((byte)' ') is not [(byte)'"', ..])
                return false;
            var name = new Utf8JsonReader(json[separator.Length..]);
            name.Read();
            var rest = json[(separator.Length + (int)name.BytesConsumed)..];
            if (!name.ValueTextEquals(Field.Name) || rest is not [(byte)':', .. var value])
                return false;
            Label = json[..^value.TrimStart((byte)' ').Length].ToArray();
            return true;
        }
    }
}
