using System.Globalization;
using System.Text.Json;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>
/// Reads the documents and keys of MongoDB's change events, which are Extended JSON inside a string. Wrappers such as
/// <c>{"$oid": ...}</c> become plain values.
/// </summary>
internal sealed class MongoDocuments
{
    public const string IdField = "_id";

    private readonly RowFields _fields;
    private readonly JsonRow _row;
    private readonly JsonOutput _json = new();

    /// <summary>The columns for which some document has had a field of exactly that name.</summary>
    private readonly HashSet<string> _exact = new(StringComparer.OrdinalIgnoreCase);
    private FieldMatch? _noted;

    public MongoDocuments(Relation relation, IEnumerable<(int Index, Column Column)> columns)
    {
        _fields = new RowFields(relation, columns, null) { AreTyped = !relation.IsLenient };
        _row = new JsonRow(_fields);
    }

    /// <exception cref="SqlException">The text is no document, or a field does not fit its column.</exception>
    public void Read(string document, Datum[] row)
    {
        try
        {
            _json.Clear();
            Write(DocumentText.Parse(document));
            var reader = new Utf8JsonReader(_json.Written);
            reader.Read();
            _row.Read(ref reader, row);
            if (!ReferenceEquals(_row.Match, _noted))
                _exact.UnionWith(_row.Match.Names.Where(IsColumn));
            _noted = _row.Match;
        }
        catch (Exception e)
            when (e is JsonException or InvalidOperationException or FormatException or KeyNotFoundException)
        {
            throw new SqlException(SqlState.InvalidText, $"invalid document: {e.Message}");
        }
    }

    /// <summary>Reads an updateDescription. The columns that it does not name are unchanged.</summary>
    /// <exception cref="SqlException">It changes a part of a column's value.</exception>
    public void ReadUpdate(Struct update, Datum[] row)
    {
        var updated = update["updatedFields"].Text ?? "{}";
        List<string> paths =
        [
            .. DocumentText.Parse(updated).EnumerateObject().Select(member => member.Name),
            .. ItemsOf(update["removedFields"]).Select(path => path.Text ?? ""),
            .. ItemsOf(update["truncatedArrays"]).Select(array => $"{array.Struct?["field"].Text}."),
        ];

        // An update of the field T is none of the column t, if the documents have both.
        paths.RemoveAll(path => path.Split('.')[0] is var name && _exact.Contains(name) && !IsColumn(name));
        var parts = _fields.Match([.. paths.Where(path => path.Contains('.')).Select(path => path.Split('.')[0])]);
        if (Array.FindIndex(parts.Columns, column => column >= 0) is >= 0 and var part)
            throw new SqlException(SqlState.InvalidText, $"the update changes a part of field \"{parts.Names[part]}\", "
                + "and has no document; set capture.mode=change_streams_update_full");
        Read(updated, row);
        var unchanged = _fields.Match(paths).Missing;
        foreach (var (index, _) in _fields.Columns.Where(it => unchanged.Contains(it.Column)))
            row[index] = Source.Unchanged;

        static IReadOnlyList<Value> ItemsOf(Value list) => list.Kind == DataKind.Array ? list.Items : [];
    }

    /// <summary>Reads a record's key into the column _id. Returns false if the key is not MongoDB's.</summary>
    public bool TryReadKey(ReadOnlySpan<byte> key, Datum[] row)
    {
        if (JsonElement.Parse(key) is not { ValueKind: JsonValueKind.Object } parsed
            || !parsed.TryGetProperty("id", out var id) || id.ValueKind != JsonValueKind.String)
            return false;
        ReadId(id.GetString()!, row);
        return true;
    }

    /// <summary>Reads the Extended JSON of a key's field id.</summary>
    public void ReadId(string id, Datum[] row) => Read($"{{\"{IdField}\":{id}}}", row);

    private static long MicrosOf(JsonElement millis) =>
        long.CreateSaturating(Int128.Parse($"{millis}", CultureInfo.InvariantCulture) * Times.Millisecond);

    private bool IsColumn(string name) => Array.Exists(_fields.Columns, it => it.Column.Name == name);

    private void Write(JsonElement value)
    {
        var separator = "";
        if (value.ValueKind == JsonValueKind.Array)
        {
            _json.Raw("[");
            foreach (var item in value.EnumerateArray())
            {
                _json.Raw(separator);
                Write(item);
                separator = ",";
            }
            _json.Raw("]");
        }
        else if (value.ValueKind != JsonValueKind.Object)
        {
            _json.Raw(value.GetRawText());
        }
        else if (value.GetPropertyCount() == 0 || !TryUnwrap(value))
        {
            _json.Raw("{");
            foreach (var member in value.EnumerateObject())
            {
                _json.Raw(separator);
                _json.String(member.Name);
                _json.Raw(":");
                Write(member.Value);
                separator = ",";
            }
            _json.Raw("}");
        }
    }

    /// <summary>Documents have the older forms of dates and bytes, and keys have the newer ones.</summary>
    private bool TryUnwrap(JsonElement wrapper)
    {
        var first = wrapper.EnumerateObject().First();
        var value = first.Value;
        switch (first.Name)
        {
            case "$oid" or "$symbol" or "$code" when wrapper.GetPropertyCount() == 1:
                Write(value);
                return true;
            case "$numberLong" or "$numberInt" or "$numberDouble" or "$numberDecimal":
                if (value.GetString() is [.., >= '0' and <= '9'] number && !number.AsSpan().ContainsAny(",\"[{"))
                    _json.Raw(number);
                else
                    Write(value); // NaN and the infinities
                return true;
            case "$date":
                var micros = value.ValueKind switch
                {
                    JsonValueKind.String => Times.Of(value.GetDateTimeOffset().UtcDateTime),
                    JsonValueKind.Number => MicrosOf(value),
                    JsonValueKind.Object => MicrosOf(value.GetProperty("$numberLong")),
                    _ => long.MaxValue,
                };
                if (micros != Times.Clamp(micros))
                    return false;
                JsonValues.Write(Datum.Of(micros), SqlType.TimestampTz, _json);
                return true;
            case "$binary":
                var (bytes, type) = value.ValueKind == JsonValueKind.Object
                    ? (value.GetProperty("base64"), value.GetProperty("subType"))
                    : (value, wrapper.GetProperty("$type"));
                if (type.ValueEquals("04") && bytes.GetBytesFromBase64() is { Length: 16 } uuid)
                    _json.String($"{new Guid(uuid, bigEndian: true)}");
                else
                    Write(bytes);
                return true;
            default:
                return false;
        }
    }
}
