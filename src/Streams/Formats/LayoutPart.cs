using Millrace.Schemas.Json;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Reads and writes the key or the value of a <see cref="RecordLayout"/>, apart from a key's window.</summary>
internal sealed class LayoutPart : IRowEncoder
{
    private readonly PartFormat _format;
    private readonly int[] _indexes;
    private readonly SqlType[] _types;
    private readonly SqlType[] _stored;
    private readonly bool[] _hasTime;
    private readonly Datum[] _values;
    private readonly DelimitedText _delimited;
    private readonly JsonOutput _json = new();

    /// <summary>The type of the whole part, with the names that its JSON has.</summary>
    private readonly SqlType _whole;
    private readonly bool _isUnwrapped;
    private readonly bool _omitsNull;
    private readonly Lazy<TypedEncoder>? _typed;

    public LayoutPart(Relation relation, bool isKey)
    {
        var layout = relation.Layout!;
        _format = isKey ? layout.KeyFormat : layout.ValueFormat;
        _indexes = [.. isKey ? layout.Keys : layout.Values];
        _types = Array.ConvertAll(_indexes, index => relation.Columns[index].Type);
        _values = new Datum[_indexes.Length];
        _delimited = new DelimitedText(isKey ? layout.KeyDelimiter : layout.ValueDelimiter);
        var isTyped = !isKey && _format == PartFormat.Encoded && relation.Encoding != Encoding.Json;
        _hasTime = Array.ConvertAll(_types, type => !isTyped && RecordLayout.HasTime(type));
        _stored = isTyped ? _types : Array.ConvertAll(_types, KsqlValues.StoredType);
        var record = KsqlValues.Renamed(
            SqlType.StructOf(_indexes.Zip(_stored, (i, type) => new SqlField(relation.Columns[i].Name, type))), layout);
        _isUnwrapped = isKey && _indexes.Length == 1;
        _omitsNull = _isUnwrapped || _format == PartFormat.Kafka || (isKey && layout.PassesKeyOn);
        _whole = _isUnwrapped ? record.Fields[0].Type : record;
        _typed = !isTyped ? null : new(() => new TypedEncoder(
            relation with { Columns = [.. record.Fields.Select(it => new Column(it.Name, it.Type))] }, null));
    }

    /// <summary>Reads anything but a value in one of the registry's formats.</summary>
    /// <exception cref="SqlException">The bytes do not fit the columns.</exception>
    public void Read(ReadOnlySpan<byte> bytes, Datum[] row)
    {
        if (_format == PartFormat.Kafka)
            _values[0] = KafkaKeys.Read(bytes, _types[0]);
        else if (_format == PartFormat.Delimited)
            _delimited.Read(bytes, _stored, _values);
        else if (JsonValues.Read(bytes, _whole, isCompact: true) is var read && (_isUnwrapped || read.IsNull))
            Array.Fill(_values, read);
        else
            read.Items.CopyTo(_values, 0);
        for (var i = 0; i < _indexes.Length; i++)
            row[_indexes[i]] = _hasTime[i] ? KsqlValues.Load(_values[i], _types[i]) : _values[i];
    }

    /// <summary>Returns no bytes for a key that is NULL, and for a NULL in a format that has none.</summary>
    public ReadOnlySpan<byte> Encode(Datum[] row, long copy = 0)
    {
        for (var i = 0; i < _indexes.Length; i++)
            _values[i] = _hasTime[i] ? KsqlValues.Store(row[_indexes[i]], _types[i]) : row[_indexes[i]];
        if (_indexes.Length == 0 || (_omitsNull && Array.TrueForAll(_values, value => value.IsNull)))
            return default;
        if (_format != PartFormat.Encoded)
            return _format == PartFormat.Kafka ? KafkaKeys.Write(_values[0], _types[0])
                : _delimited.Write(_stored, _values);
        if (_typed is not null)
            return _typed.Value.Encode(_values);
        _json.Clear();
        JsonValues.Write(_isUnwrapped ? _values[0] : Datum.Of(_values), _whole, _json);
        return _json.Written;
    }
}
