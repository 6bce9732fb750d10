using System.Runtime.InteropServices;
using System.Text.Json;
using Millrace.Connect.Io;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>
/// Computes digests of JSON rows. An event may lack columns that the table has now, or hold a placeholder for a value
/// that the server did not send. Its digest covers the remaining columns, and the table's row is compared on the same
/// ones. Owned by one task.
/// </summary>
internal sealed class RowDigests
{
    private const int MaxDocumentDepth = 256;

    private readonly Dictionary<byte[], int> _columns = new(RowKeys.Comparer);
    private readonly HashSet<byte[]> _placeholders;
    private readonly List<string> _shapes = [];
    private readonly (int Start, int Length)[] _values;
    private readonly char[] _shape;
    private byte[] _text = new byte[4096];

    /// <param name="fields">The names of the rows' fields.</param>
    /// <param name="columns">The columns whose placeholders may be in any field, because transforms rename.</param>
    public RowDigests(IEnumerable<string> fields, IEnumerable<TableColumn> columns)
    {
        var name = new JsonOutput();
        foreach (var field in fields)
        {
            name.Clear();
            name.String(field);
            _columns.TryAdd(name.Written[1..^1].ToArray(), _columns.Count);
        }
        _placeholders = new HashSet<byte[]>(columns.Select(c => c.Type.Placeholder), RowKeys.Comparer);
        _placeholders.Remove("null"u8.ToArray());
        _values = new (int, int)[_columns.Count];
        _shape = new char[_columns.Count];
    }

    /// <summary>Returns the digest of a key or any other bytes.</summary>
    public static UInt128 Of(ReadOnlySpan<byte> text) => DigestStore.DigestOf(text);

    /// <summary>Returns the digest of an event's row, and the shape: the set of columns that it covers.</summary>
    public (UInt128 Digest, int Shape) OfEvent(ReadOnlySpan<byte> row)
    {
        if (IsDocument(row))
            return (OfDocument(row), 0);
        Read(row);
        var placeholders = _placeholders.GetAlternateLookup<ReadOnlySpan<byte>>();
        for (var i = 0; i < _values.Length; i++)
        {
            var (start, length) = _values[i];
            _shape[i] = length == 0 || placeholders.Contains(row.Slice(start, length)) ? '-' : '+';
        }
        var shape = _shapes.FindIndex(known => known.AsSpan().SequenceEqual(_shape));
        if (shape < 0)
        {
            shape = _shapes.Count;
            _shapes.Add(new string(_shape));
        }
        return (Digest(row, shape), shape);
    }

    /// <summary>Digest of a table's row in the columns of <paramref name="shape"/>.</summary>
    public UInt128 OfRow(ReadOnlySpan<byte> row, int shape)
    {
        if (IsDocument(row))
            return OfDocument(row);
        Read(row);
        return Digest(row, shape);
    }

    /// <summary>A document is a string of JSON or, once it is flattened, an object without known fields.</summary>
    private bool IsDocument(ReadOnlySpan<byte> row) => row is [(byte)'"', ..] || _columns.Count == 0;

    /// <summary>An update may reorder a document's fields, so their order does not count.</summary>
    private static UInt128 OfDocument(ReadOnlySpan<byte> text)
    {
        try
        {
            var options = new JsonDocumentOptions { MaxDepth = MaxDocumentDepth };
            var value = JsonElement.Parse(text, options);
            // Fields that transforms add begin with two underscores.
            return value.ValueKind == JsonValueKind.String ? OfValue(JsonElement.Parse(value.GetString()!, options))
                : OfFields(value.EnumerateObject().Where(f => !f.Name.StartsWith("__", StringComparison.Ordinal)));
        }
        catch (JsonException)
        {
            return Of(text);
        }
    }

    private static UInt128 OfValue(JsonElement value) => value.ValueKind != JsonValueKind.Object
        ? Of(JsonMarshal.GetRawUtf8Value(value)) : OfFields(value.EnumerateObject());

    private static UInt128 OfFields(IEnumerable<JsonProperty> fields) =>
        fields.Aggregate(UInt128.Zero, (sum, field) => sum + Of(
            [.. JsonMarshal.GetRawUtf8PropertyName(field), .. BitConverter.GetBytes(OfValue(field.Value))]));

    private void Read(ReadOnlySpan<byte> row)
    {
        Array.Clear(_values);
        var columns = _columns.GetAlternateLookup<ReadOnlySpan<byte>>();
        var reader = new Utf8JsonReader(row);
        for (reader.Read(); reader.Read() && reader.TokenType == JsonTokenType.PropertyName;)
        {
            var isKnown = columns.TryGetValue(reader.ValueSpan, out var column);
            reader.Read();
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            if (isKnown)
                _values[column] = (start, (int)reader.BytesConsumed - start);
        }
    }

    private UInt128 Digest(ReadOnlySpan<byte> row, int shape)
    {
        if (_text.Length < row.Length + _values.Length)
            _text = new byte[(row.Length + _values.Length) * 2];
        var length = 0;
        for (var i = 0; i < _values.Length; i++)
        {
            if (_shapes[shape][i] == '-')
                continue;
            var (start, size) = _values[i];
            row.Slice(start, size).CopyTo(_text.AsSpan(length));
            length += size;
            _text[length++] = 0;
        }
        return Of(_text.AsSpan(0, length));
    }
}
