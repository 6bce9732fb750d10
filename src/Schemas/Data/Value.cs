using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Millrace.Schemas.Json;

namespace Millrace.Schemas.Data;

/// <summary>The representation of a <see cref="Value"/>. Its schema gives the width and the logical type.</summary>
public enum DataKind : byte
{
    Null,

    /// <summary>An update has left the field as it was, and the source has not sent its value.</summary>
    Unchanged,

    /// <summary>The field's type does not hold the value, so only the source database's text of it is known.</summary>
    Verbatim,
    Boolean,

    /// <summary>A whole number of at most 64 bits.</summary>
    Integer,

    /// <summary>Any other number, kept as its decimal digits, so that nothing is rounded on the way.</summary>
    Number,
    String,
    Bytes,
    Array,
    Map,
    Struct,
}

/// <summary>
/// A value of Kafka Connect's data model. Text and bytes are slices of the buffer that they were read from. Equality is
/// structural. The default value is null. An accessor of another kind throws <see cref="FormatException"/>. A slice of
/// a <see cref="BatchBuffer"/> cannot be read once that is released.
/// </summary>
public readonly struct Value : IEquatable<Value>
{
    /// <summary>Why a target refuses a <see cref="DataKind.Verbatim"/>.</summary>
    public const string VerbatimProblem = "only a column of the source's own type holds this value, which is NaN, a "
        + "date that no calendar has, a time beyond 64 bits, or an array with other bounds or dimensions. For NaN, "
        + "set decimal.handling.mode=string in the source";

    private readonly object? _object;

    /// <summary>The integer, the boolean, or the start and length of a slice.</summary>
    private readonly long _bits;

    private Value(DataKind kind, object? content, long bits) => (Kind, _object, _bits) = (kind, content, bits);

    /// <summary>A field that keeps its earlier value. It has no text or JSON, so it cannot be written as data.
    /// </summary>
    public static Value Unchanged => new(DataKind.Unchanged, null, 0);

    public DataKind Kind { get; }

    public bool IsUnchanged => Kind == DataKind.Unchanged;

    /// <summary>The text of a <see cref="DataKind.Verbatim"/>, for a target of the source's own type; else null.
    /// </summary>
    public string? Verbatim => Kind == DataKind.Verbatim ? Encoding.UTF8.GetString(Span) : null;

    public bool IsNull => Kind == DataKind.Null;

    /// <summary>The struct; null for all other kinds.</summary>
    public Struct? Struct => _object as Struct;

    public bool AsBoolean => Kind == DataKind.Boolean ? _bits != 0 : throw IsNot("a boolean");

    public long AsInt64 => Kind == DataKind.Integer ? _bits : throw IsNot("a whole number of at most 64 bits");

    /// <summary>The nearest double. JSON has NaN and the infinities as strings.</summary>
    public double AsDouble => Kind == DataKind.Integer ? _bits
        : Kind == DataKind.Number || (Kind == DataKind.String && Text is "NaN" or "Infinity" or "-Infinity")
            ? double.Parse(Span, NumberStyles.Float, CultureInfo.InvariantCulture) : throw IsNot("a number");

    /// <summary>The bytes of a string, or the digits of a <see cref="DataKind.Number"/>.</summary>
    public ReadOnlyMemory<byte> Utf8 => Kind is DataKind.String or DataKind.Number ? Slice : throw IsNot("a string");

    /// <summary>The bytes. JSON that was read without its schema has them as a Base64 string.</summary>
    public ReadOnlyMemory<byte> AsBytes => Kind == DataKind.Bytes ? Slice
        : Kind == DataKind.String ? Convert.FromBase64String(Text!) : throw IsNot("bytes");

    public IReadOnlyList<Value> Items => _object as Value[] ?? throw IsNot("an array");

    public IReadOnlyList<KeyValuePair<Value, Value>> Entries =>
        _object as KeyValuePair<Value, Value>[] ?? throw IsNot("a map");

    /// <summary>A string as it is, bytes as Base64, any other value as JSON; null for null.</summary>
    public string? Text => Kind switch
    {
        DataKind.Null => null,
        DataKind.Boolean => _bits != 0 ? "true" : "false",
        DataKind.Integer => _bits.ToString(CultureInfo.InvariantCulture),
        DataKind.String or DataKind.Number => Encoding.UTF8.GetString(Span),
        DataKind.Bytes => Convert.ToBase64String(Span),
        _ => Encoding.UTF8.GetString(ToJson()),
    };

    /// <summary>The reused buffer that text or bytes are in; null if they are in none.</summary>
    internal BatchBuffer? Buffer => _object as BatchBuffer;

    private int Start => (int)(_bits >> 32);

    private ReadOnlyMemory<byte> Slice => Buffer is { } buffer ? buffer.Slice(Start, (int)_bits)
        : new ReadOnlyMemory<byte>((byte[])_object!, Start, (int)_bits);

    private ReadOnlySpan<byte> Span => new(Buffer is { } buffer ? buffer.Bytes : (byte[])_object!, Start, (int)_bits);

    public static bool operator ==(Value left, Value right) => left.Equals(right);

    public static bool operator !=(Value left, Value right) => !left.Equals(right);

    public static Value Of(Struct? value) => value is null ? default : new(DataKind.Struct, value, 0);

    public static Value Of(bool value) => new(DataKind.Boolean, null, value ? 1 : 0);

    public static Value Of(long number) => new(DataKind.Integer, null, number);

    public static Value Of(string? text) => text is null ? default : OfUtf8(Encoding.UTF8.GetBytes(text));

    public static Value OfDouble(double number) =>
        OfShortest(number.ToString("R", CultureInfo.InvariantCulture), double.IsFinite(number));

    public static Value OfFloat(float number) =>
        OfShortest(number.ToString("R", CultureInfo.InvariantCulture), float.IsFinite(number));

    public static Value OfUtf8(ReadOnlyMemory<byte> text) => OfSlice(DataKind.String, text);

    public static Value OfVerbatim(ReadOnlyMemory<byte> text) => OfSlice(DataKind.Verbatim, text);

    public static Value OfBytes(ReadOnlyMemory<byte> bytes) => OfSlice(DataKind.Bytes, bytes);

    public static Value OfItems(Value[] items) => new(DataKind.Array, items, 0);

    public static Value OfEntries(KeyValuePair<Value, Value>[] entries) => new(DataKind.Map, entries, 0);

    /// <inheritdoc cref="Read"/>
    public static Value OfJson(string json) => OfJson(Encoding.UTF8.GetBytes(json));

    /// <inheritdoc cref="Read"/>
    public static Value OfJson(ReadOnlyMemory<byte> json)
    {
        var reader = new Utf8JsonReader(json.Span);
        reader.Read();
        return Read(json, ref reader);
    }

    /// <summary>Reads JSON without a schema: objects become maps, and bytes stay Base64 strings.</summary>
    internal static Value Read(ReadOnlyMemory<byte> json, ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.Number:
                return reader.TryGetInt64(out var number) && (number != 0 || reader.ValueSpan.Length == 1) ? Of(number)
                    : OfSlice(DataKind.Number, json.Slice((int)reader.TokenStartIndex, reader.ValueSpan.Length));
            case JsonTokenType.String or JsonTokenType.PropertyName when !reader.ValueIsEscaped:
                return OfUtf8(json.Slice((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length));
            case JsonTokenType.String or JsonTokenType.PropertyName:
                var text = new byte[reader.ValueSpan.Length];
                return OfUtf8(text.AsMemory(0, reader.CopyString(text)));
            case JsonTokenType.StartArray:
                var items = new List<Value>();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                    items.Add(Read(json, ref reader));
                return OfItems([.. items]);
            case JsonTokenType.StartObject:
                var entries = new List<KeyValuePair<Value, Value>>();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
                {
                    var key = Read(json, ref reader);
                    reader.Read();
                    entries.Add(new(key, Read(json, ref reader)));
                }
                return OfEntries([.. entries]);
            default:
                return reader.TokenType == JsonTokenType.Null ? default : Of(reader.TokenType == JsonTokenType.True);
        }
    }

    /// <summary>
    /// Returns an equal one that refers to no reused buffer, and so may be kept beyond its batch. Nor does it keep a
    /// far larger record in memory.
    /// </summary>
    public Value Copy() => _object switch
    {
        BatchBuffer => OfSlice(Kind, Span.ToArray()),
        byte[] record when record.Length / 16 > Span.Length => OfSlice(Kind, Span.ToArray()),
        Struct members => Of(members.Copy()),
        Value[] items => OfItems(Array.ConvertAll(items, item => item.Copy())),
        KeyValuePair<Value, Value>[] entries =>
            OfEntries(Array.ConvertAll(entries, entry => KeyValuePair.Create(entry.Key.Copy(), entry.Value.Copy()))),
        _ => this,
    };

    /// <summary>Returns a part of this string, which the caller has found in its bytes.</summary>
    internal Value Substring(int start, int length) => new(DataKind.String, _object, BitsOf(Start + start, length));

    /// <inheritdoc cref="WriteJson"/>
    public byte[] ToJson()
    {
        var output = new JsonOutput();
        WriteJson(output);
        return output.ToArray();
    }

    /// <summary>Writes the value as Kafka Connect's JsonConverter writes a payload.</summary>
    public void WriteJson(JsonOutput output)
    {
        switch (Kind)
        {
            case DataKind.Null: output.Null(); break;
            case DataKind.Unchanged or DataKind.Verbatim: throw IsNot("data");
            case DataKind.Boolean: output.Bool(_bits != 0); break;
            case DataKind.Integer: output.Long(_bits); break;
            case DataKind.Number: output.Raw(Span); break;
            case DataKind.String: output.String(Span); break;
            case DataKind.Bytes: output.Base64(Span); break;
            case DataKind.Array: WriteItems(Items, output); break;
            case DataKind.Map: WriteEntries(Entries, output); break;
            default: Struct!.WriteJson(output); break;
        }
    }

    /// <summary>Whether this is a string or bytes with this content.</summary>
    public bool Is(ReadOnlySpan<byte> content) =>
        Kind is DataKind.String or DataKind.Bytes && (int)_bits == content.Length && Span.SequenceEqual(content);

    public bool Equals(Value other) => Kind == other.Kind && Kind switch
    {
        DataKind.Number or DataKind.String or DataKind.Bytes or DataKind.Verbatim => Span.SequenceEqual(other.Span),
        DataKind.Array => Items.SequenceEqual(other.Items),
        DataKind.Map =>
            Entries.Select(e => (e.Key, e.Value)).SequenceEqual(other.Entries.Select(e => (e.Key, e.Value))),
        DataKind.Struct => Struct!.Values.SequenceEqual(other.Struct!.Values),
        _ => _bits == other._bits,
    };

    public override bool Equals([NotNullWhen(true)] object? obj) => obj is Value other && Equals(other);

    public override int GetHashCode()
    {
        var hash = default(HashCode);
        if (_object is BatchBuffer or byte[])
            hash.AddBytes(Span);
        else if (Kind is DataKind.Struct or DataKind.Array)
            foreach (var value in Struct is { } members ? members.Values.AsSpan() : ((Value[])_object!).AsSpan())
                hash.Add(value);
        else
            hash.Add(_bits);
        return hash.ToHashCode();
    }

    public override string ToString() => IsUnchanged ? "unchanged" : Verbatim ?? Text ?? "null";

    private static Value OfShortest(string text, bool isFinite) => !isFinite ? Of(text)
        : OfSlice(DataKind.Number, Encoding.ASCII.GetBytes(text.AsSpan().ContainsAny('.', 'E') ? text : text + ".0"));

    private static long BitsOf(int start, int length) => ((long)start << 32) | (uint)length;

    private static Value OfSlice(DataKind kind, ReadOnlyMemory<byte> bytes)
    {
        if (MemoryMarshal.TryGetArray(bytes, out var slice) && slice.Array is { } array)
            return new(kind, array, BitsOf(slice.Offset, slice.Count));
        return MemoryMarshal.TryGetMemoryManager<byte, BatchBuffer>(bytes, out var buffer, out var start, out _)
            ? new(kind, buffer, BitsOf(start, bytes.Length)) : new(kind, bytes.ToArray(), bytes.Length);
    }

    private static void WriteItems(IReadOnlyList<Value> items, JsonOutput output)
    {
        output.Raw((byte)'[');
        for (var i = 0; i < items.Count; i++)
        {
            if (i > 0)
                output.Raw((byte)',');
            items[i].WriteJson(output);
        }
        output.Raw((byte)']');
    }

    /// <summary>Writes an object, or an array of pairs if a key is not a string.</summary>
    private static void WriteEntries(IReadOnlyList<KeyValuePair<Value, Value>> entries, JsonOutput output)
    {
        if (entries.Any(entry => entry.Key.Kind != DataKind.String))
        {
            WriteItems([.. entries.Select(entry => OfItems([entry.Key, entry.Value]))], output);
            return;
        }
        output.Raw((byte)'{');
        for (var i = 0; i < entries.Count; i++)
        {
            if (i > 0)
                output.Raw((byte)',');
            entries[i].Key.WriteJson(output);
            output.Raw((byte)':');
            entries[i].Value.WriteJson(output);
        }
        output.Raw((byte)'}');
    }

    private FormatException IsNot(string expected) => new(Kind switch
    {
        DataKind.Unchanged => "the update has left this value unchanged and does not have it. "
            + "Set REPLICA IDENTITY FULL on the source table",
        DataKind.Verbatim => VerbatimProblem,
        DataKind.Null => $"the value is null, not {expected}",
        _ => $"the value is of type {Kind.ToString().ToLowerInvariant()}, not {expected}",
    });
}
