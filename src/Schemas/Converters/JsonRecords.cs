using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Unicode;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Reads what Kafka Connect's JsonConverter writes. A schema is parsed once: later records are recognised by their
/// first bytes. Owned by one task.
/// </summary>
internal sealed class JsonRecords(bool withSchemas, bool replaceNull)
{
    private const int MaxCachedBytes = 16 << 20;
    private readonly Dictionary<byte[], Schema> _schemas = new(new BytesComparer());
    private readonly Dictionary<UInt128, Field> _fields = [];
    private readonly ConditionalWeakTable<Schema, CompactJson> _readers = [];

    /// <summary>The frames by the content of their prefixes, and by the arrays that have brought them.</summary>
    private readonly Dictionary<byte[], Frame> _frames = new(new BytesComparer());
    private readonly ConditionalWeakTable<byte[], Frame> _byArray = [];
    private readonly InferredSchemas _inferred = new();
    private Frame? _last;
    private Schema? _lastInferred;

    /// <summary>Reads JSON without a schema in the last shape that two records in a row had.</summary>
    private CompactJson? _usual;
    private int _cachedBytes;

    /// <summary>
    /// Whether a required field may be null. A source writes that for a value which the field's type does not hold,
    /// such as NaN in a decimal, and gives its text in a header.
    /// </summary>
    public bool AllowsLostValues { get; set; }

    private static ReadOnlySpan<byte> EndOfPrefix => "},\"payload\":"u8;

    /// <summary>Returns the bytes before the payload if an earlier record had the same; otherwise null.</summary>
    public byte[]? PrefixOf(ReadOnlySpan<byte> json) => FrameOf(json)?.Prefix;

    /// <summary>Returns the schema in the bytes before a payload; null if they have none that this reader takes.
    /// </summary>
    /// <exception cref="FormatException">The bytes are not the beginning of a record.</exception>
    public Schema? SchemaOf(byte[] prefix) =>
        (_byArray.TryGetValue(prefix, out var known) ? known : Learn(prefix))?.Schema;

    /// <summary>Reads the JSON of one field.</summary>
    /// <exception cref="FormatException">The bytes are not JSON, or do not match the field's schema.</exception>
    public Value ReadLiteral(Field field, ReadOnlyMemory<byte> json)
    {
        var compact = field.Schema.Fields is null ? null : CompactJson.Of(field.Schema, replaceNull, _readers);
        if (compact?.Read(json) is { } read)
            return Value.Of(read);
        try
        {
            var reader = new Utf8JsonReader(json.Span);
            reader.Read();
            return Typed(json).Read(field.Schema, field.Name, ref reader);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException($"it is not valid JSON: {e.Message}", e);
        }
    }

    /// <summary>Reads a key or value that is split before its payload.</summary>
    /// <exception cref="FormatException">The bytes are not JSON, or do not match their schema.</exception>
    public (Schema? Schema, Value Value) Read(byte[]? prefix, ReadOnlyMemory<byte> rest)
    {
        if (prefix is null)
            return ReadWhole(rest);
        if (_last?.Prefix != prefix)
            _last = _byArray.TryGetValue(prefix, out var known) ? known : Learn(prefix);
        return _last?.Read(rest) is { } read ? (read.Schema, Value.Of(read)) : Read([.. prefix, .. rest.Span]);
    }

    /// <summary>Reads a key or value. JSON without a schema gets an inferred one, and may nest 64 levels.</summary>
    /// <exception cref="FormatException">The bytes are not JSON, or do not match their schema.</exception>
    public (Schema? Schema, Value Value) Read(byte[] bytes) => ReadWhole(bytes);

    private (Schema? Schema, Value Value) ReadWhole(ReadOnlyMemory<byte> bytes)
    {
        var frame = FrameOf(bytes.Span);
        if (frame?.Read(bytes[frame.Prefix.Length..]) is { } read)
            return (read.Schema, Value.Of(read));
        var json = bytes.Span is [0xEF, 0xBB, 0xBF, ..] ? bytes[3..] : bytes;
        if (json.IsEmpty)
            return default;
        try
        {
            if (!Utf8.IsValid(json.Span))
                throw new JsonException("it is not UTF-8");
            if (!withSchemas)
                return WithoutSchema(bytes, json);
            return frame is not null && json.Span[^1] == '}'
                ? Payload(frame.Schema, json[frame.Prefix.Length..^1]) : WithSchema(json);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException(bytes.Span[0] == 0
                ? "it begins with a zero byte, as records of a schema registry do; set key.converter or "
                    + "value.converter to avro, protobuf or json-schema"
                : $"it is not valid JSON: {e.Message}", e);
        }
    }

    /// <summary>Parses a prefix without its payload, which may be too large to copy.</summary>
    private Frame? Learn(byte[] prefix)
    {
        if (withSchemas && !_frames.ContainsKey(prefix))
        {
            ReadWhole((byte[])[.. prefix, .. "null}"u8]);

            // The caller keeps its array, so the frame needs no copy.
            if (_frames.Remove(prefix, out var learned))
                _frames[prefix] = learned with { Prefix = prefix };
        }
        if (_frames.TryGetValue(prefix, out var frame))
            _byArray.Add(prefix, frame);
        return frame;
    }

    private TypedJson Typed(ReadOnlyMemory<byte> json) =>
        new(json, replaceNull) { AllowsLostValues = AllowsLostValues };

    private Frame? FrameOf(ReadOnlySpan<byte> json)
    {
        if (_last is not null && json.StartsWith(_last.Prefix))
            return _last;
        if (_frames.Count == 0 || json.IndexOf(EndOfPrefix) is not (var end and >= 0))
            return null;
        var frames = _frames.GetAlternateLookup<ReadOnlySpan<byte>>();
        return frames.TryGetValue(json[..(end + EndOfPrefix.Length)], out var frame) ? _last = frame : null;
    }

    private (Schema? Schema, Value Value) WithoutSchema(ReadOnlyMemory<byte> bytes, ReadOnlyMemory<byte> json)
    {
        if (_usual?.Read(bytes) is { } usual)
            return (usual.Schema, Value.Of(usual));
        var read = Payload(null, json);
        var isRepeated = read.Schema?.Fields is not null && ReferenceEquals(read.Schema, _lastInferred);
        if (isRepeated)
            _usual = CompactJson.Of(read.Schema!, replaceNull: false, _readers);
        _lastInferred = read.Schema;
        return read;
    }

    private (Schema? Schema, Value Value) WithSchema(ReadOnlyMemory<byte> json)
    {
        var reader = new Utf8JsonReader(json.Span);
        Range? schema = null, payload = null;
        var members = 0;
        reader.Read();
        for (var isObject = reader.TokenType == JsonTokenType.StartObject;
            isObject && reader.Read() && reader.TokenType == JsonTokenType.PropertyName; members++)
        {
            var (isSchema, isPayload) = (reader.ValueTextEquals("schema"u8), reader.ValueTextEquals("payload"u8));
            reader.Read();
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            schema = isSchema ? start..(int)reader.BytesConsumed : schema;
            payload = isPayload ? start..(int)reader.BytesConsumed : payload;
        }
        if (members != 2 || schema is not { } described || payload is not { } content)
            throw new FormatException("it is not an object of \"schema\" and \"payload\". For plain JSON, set the "
                + "converter's schemas.enable=false");
        reader.Read(); // Throws if anything follows.
        if (json.Span[described].SequenceEqual("null"u8))
            return Payload(null, json[content]);
        var isPayloadFirst = content.Start.Value < described.Start.Value;
        if (isPayloadFirst)
            return Payload(Cached(json[described]), json[content]);
        _last = Remember(json[..content.Start].ToArray(), json[described]);
        return Payload(_last.Schema, json[content]);
    }

    private Frame Remember(byte[] prefix, ReadOnlyMemory<byte> schemaText)
    {
        if (_frames.TryGetValue(prefix, out var known))
            return known;
        Reserve(prefix.Length);
        var schema = Parse(schemaText);
        var reader = schema.Fields is null ? null : CompactJson.Of(schema, replaceNull, _readers);
        return _frames[prefix] = new Frame(prefix, schema, reader);
    }

    private void Reserve(int bytes)
    {
        if ((_cachedBytes += bytes) <= MaxCachedBytes)
            return;
        _schemas.Clear();
        _fields.Clear();
        _frames.Clear();
        _byArray.Clear();
        _cachedBytes = bytes;
    }

    private Schema Cached(ReadOnlyMemory<byte> json)
    {
        var text = json.ToArray();
        if (_schemas.TryGetValue(text, out var schema))
            return schema;
        Reserve(text.Length);
        return _schemas[text] = Parse(json);
    }

    private Schema Parse(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return JsonSchemas.Parse(document.RootElement, _fields);
    }

    private (Schema? Schema, Value Value) Payload(Schema? schema, ReadOnlyMemory<byte> json)
    {
        var reader = new Utf8JsonReader(json.Span);
        reader.Read();
        var value = reader.TokenType == JsonTokenType.Null ? default
            : schema is null ? _inferred.Read(json, ref reader, out schema)
            : Typed(json).Read(schema, null, ref reader);
        reader.Read(); // Throws if anything follows.
        return (schema, value);
    }

    /// <summary>The bytes before a payload, and the schema that they hold.</summary>
    private sealed record Frame(byte[] Prefix, Schema Schema, CompactJson? Reader)
    {
        /// <summary>Reads what follows the prefix; null if that needs the general reader.</summary>
        public Struct? Read(ReadOnlyMemory<byte> rest) =>
            rest.Span is [.., (byte)'}'] && Utf8.IsValid(rest.Span) ? Reader?.Read(rest[..^1]) : null;
    }

    private sealed class BytesComparer
        : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate)
        {
            var hash = default(HashCode);
            hash.AddBytes(alternate);
            return hash.ToHashCode();
        }

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}
