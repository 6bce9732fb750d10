using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>
/// Reads the members of a JSON object into a row, and skips those that are not needed. A member that has a schema or is
/// part of a change event is converted by its logical type, and any other by its column's type.
/// </summary>
internal sealed partial class JsonRow(RowFields fields)
{
    private readonly JsonConverter _containers = new(withSchemas: false, replaceNull: false);
    private readonly Schema?[] _schemas = new Schema?[fields.Columns.Length];

    /// <summary>The members of the previous object, since the next one nearly always has the same in the same order.
    /// </summary>
    private Member[] _members = [];
    private FieldMatch _match = fields.Match([]);
    private FieldMatch? _schemaMatch;
    private Schema? _schema;
    private bool _listsJsonNulls;
    private byte[] _buffer = new byte[256];

    /// <summary>How the last object's schema matches the columns, or else the object itself.</summary>
    public FieldMatch Match => _schemaMatch ?? _match;

    /// <summary>Sets the schema of the next objects; null if they have none.</summary>
    public void Use(Schema? schema)
    {
        if (ReferenceEquals(schema, _schema))
            return;
        _schemaMatch = schema?.Fields is null ? null : fields.Match(schema);
        _schema = schema;
        Array.Clear(_schemas);
        foreach (var (position, column) in (_schemaMatch?.Columns ?? []).Index().Where(it => it.Item >= 0))
            _schemas[column] = schema!.Fields![position].Schema;
    }

    /// <summary>Reads the object at the reader.</summary>
    /// <param name="row">Null to learn only its members' names.</param>
    public void Read(ref Utf8JsonReader reader, Datum[]? row)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
            throw new JsonException("The value is not an object.");
        var start = reader;
        var position = 0;
        try
        {
            if (TryRead(ref reader, row, ref position))
                return;
        }
        catch (SqlException)
        {
            // A later member may have the column's exact name. If not, the second attempt fails alike.
        }
        for (var i = 0; i < position && row is not null; i++)
        {
            if (_members[i].Column >= 0)
                row[fields.Columns[_members[i].Column].Index] = default;
        }
        reader = start;
        position = 0;
        Learn(start);
        TryRead(ref reader, row, ref position);
    }

    /// <summary>Reads the value at the reader as the only column.</summary>
    public void ReadScalar(ref Utf8JsonReader reader, Datum[] row) => ReadValue(ref reader, 0, "", _schema, row);

    /// <summary>Returns false at the first member that the previous object did not have there.</summary>
    private bool TryRead(ref Utf8JsonReader reader, Datum[]? row, ref int position)
    {
        for (; reader.Read() && reader.TokenType == JsonTokenType.PropertyName; position++)
        {
            if (position == _members.Length || !reader.ValueSpan.SequenceEqual(_members[position].Name))
                return false;
            var column = _members[position].Column;
            var name = _match.Names[position];
            reader.Read();
            if (row is not null && column >= 0)
                ReadValue(ref reader, column, name, _schemas[column], row);
            else if (row is not null && _listsJsonNulls && name == Relation.JsonNullsField)
                JsonNulls.Read(JsonElement.ParseValue(ref reader), fields.Columns, row);
            else
                reader.Skip();
        }
        return position == _members.Length;
    }

    private void Learn(Utf8JsonReader ahead)
    {
        var match = fields.Match(JsonValues.NamesOf(ahead));
        var members = new Member[match.Columns.Length];
        for (var i = 0; i < members.Length && ahead.Read(); i++, ahead.Skip())
        {
            var (index, column) = match.Columns[i] < 0 ? default : fields.Columns[match.Columns[i]];
            members[i] = new Member([(byte)'"', .. ahead.ValueSpan, .. "\":"u8], match.Columns[i], index, column?.Type);
        }
        _match = match;
        _members = members;
        _listsJsonNulls = match.Names.Contains(Relation.JsonNullsField);
    }

    private void ReadValue(ref Utf8JsonReader reader, int found, string name, Schema? schema, Datum[] row)
    {
        var isTyped = schema is not null || fields.AreTyped || fields.HasModes(name);
        if (isTyped || fields.Overrides.ContainsKey(name) || IsPlaceholder(reader))
        {
            fields.Read(found, name, schema, ValueOf(ref reader, schema), row);
            return;
        }
        var (index, column) = fields.Columns[found];
        if (reader.TokenType == JsonTokenType.Number)
            fields.NoteNumber(found);
        try
        {
            row[index] = JsonValues.Read(ref reader, column.Type);
            reader.Skip();
        }
        catch (SqlException e)
        {
            throw RowFields.Failed(column, e);
        }
    }

    /// <summary>A transform that flattens change events keeps their placeholders.</summary>
    private bool IsPlaceholder(Utf8JsonReader ahead) => fields.Placeholders is not null
        && ahead.TokenType is JsonTokenType.String or JsonTokenType.StartArray
        && fields.IsPlaceholder(ValueOf(ref ahead, null));

    /// <summary>The value is valid until the next call.</summary>
    private Value ValueOf(ref Utf8JsonReader reader, Schema? schema)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.Null:
                return default;
            case JsonTokenType.True or JsonTokenType.False:
                return Value.Of(reader.TokenType == JsonTokenType.True);
            case JsonTokenType.String when schema?.Logical.Kind == LogicalKind.Bytes
                && reader.TryGetBytesFromBase64(out var bytes):
                return Value.OfBytes(bytes);
            case JsonTokenType.String:
                var text = Reserve(reader.ValueSpan.Length);
                return Value.OfUtf8(text[..reader.CopyString(text.Span)]);
            case JsonTokenType.Number:
                return Value.OfJson(Buffered(reader.ValueSpan));
            default:
                return _containers.Read("", JsonValues.BytesOf(ref reader)).Value;
        }
    }

    private Memory<byte> Buffered(ReadOnlySpan<byte> bytes)
    {
        var copy = Reserve(bytes.Length);
        bytes.CopyTo(copy.Span);
        return copy;
    }

    private Memory<byte> Reserve(int length)
    {
        if (_buffer.Length < length)
            _buffer = new byte[length];
        return _buffer.AsMemory(0, length);
    }

    /// <param name="Label">The name as it is written, with any escapes, its quotes and the colon.</param>
    /// <param name="Column">An index into the needed columns; -1 for none.</param>
    /// <param name="Index">The column's place in a row.</param>
    /// <param name="Type">Null if it is not needed.</param>
    private sealed record Member(byte[] Label, int Column, int Index, SqlType? Type)
    {
        private readonly Vector128<byte> _head =
            Vector128.Create<byte>((byte[])[.. Label, .. new byte[Vector128<byte>.Count]]);

        public ReadOnlySpan<byte> Name => Label.AsSpan(1..^2);

        public PlainTimestamp Timestamps => field ??= new();

        /// <summary>Whether a text starts with the label. Most labels fit one vector.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public bool IsAt(ReadOnlySpan<byte> json) =>
            (json.Length >= Vector128<byte>.Count && EqualBytes(json) >= Label.Length) || json.StartsWith(Label);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private int EqualBytes(ReadOnlySpan<byte> json) => BitOperations.TrailingZeroCount(
            ~Vector128.Equals(Vector128.Create(json), _head).ExtractMostSignificantBits());
    }
}
