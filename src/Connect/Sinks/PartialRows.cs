using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks;

/// <summary>
/// Keeps a flattened partial update of MongoDB from being taken for a whole row of a keyed target. The fields that it
/// lacks are unchanged, which only a target that updates single columns can apply. Owned by one thread at a time.
/// </summary>
/// <param name="keepsAbsentFields">Whether the target leaves the fields that a row lacks as they are.</param>
/// <param name="appends">Whether the target appends each row, and names its unchanged fields.</param>
internal sealed class PartialRows(bool keepsAbsentFields, bool appends = false)
{
    /// <summary>The header of such a row, with <see cref="Fields"/> or <see cref="Paths"/>.</summary>
    public const string Header = "__millrace.partial";

    /// <summary>The row has the new value of each field that has changed.</summary>
    public const string Fields = "fields";

    /// <summary>The update has removed a field, or changed a part of one.</summary>
    public const string Paths = "paths";

    /// <summary>More than the columns of a table. Further names are data, and are not remembered.</summary>
    private const int MaxFields = 5000;

    /// <summary>The fields of each topic's rows so far, which include those of the rows that are not yet written.
    /// </summary>
    private readonly Dictionary<string, OrderedDictionary<string, Field>> _known = [];
    private readonly Dictionary<string, Schema> _last = [];

    /// <exception cref="FieldException">The target cannot apply the record.</exception>
    public SinkRecord Complete(SinkRecord record)
    {
        if (record is not { Kind: ChangeKind.Upsert, Row: { } row })
            return record;
        if (keepsAbsentFields || appends)
            Remember(record.Topic, row.Schema);
        if (KindOf(record) is not { } kind || (appends && kind != Fields))
            return record;
        if (!appends && (!keepsAbsentFields || kind != Fields))
            throw new FieldException(null, "it is a partial update of a MongoDB document, which this target cannot "
                + "apply. Set capture.mode=change_streams_update_full in the source. Its updates are then partial only "
                + "if a later event deletes the document, and errors.tolerance=all can skip those");
        return WithAbsentFields(record, row);
    }

    private SinkRecord WithAbsentFields(SinkRecord record, Struct row)
    {
        var absent = _known[record.Topic].Values.Where(field => row.Schema.IndexOf(field.Name) < 0).ToList();
        return record with
        {
            Row = new Struct(row.Schema with { Fields = [.. row.Schema.Fields!, .. absent] },
                [.. row.Values, .. absent.Select(_ => Value.Unchanged)]),
        };
    }

    private static string? KindOf(SinkRecord record)
    {
        for (var i = 0; i < record.Headers.Count; i++)
        {
            if (record.Headers[i].Name == Header)
                return record.Headers[i].Value.Text;
        }
        return null;
    }

    private void Remember(string topic, Schema schema)
    {
        if (_last.TryGetValue(topic, out var last) && ReferenceEquals(last, schema))
            return;
        _last[topic] = schema;
        if (!_known.TryGetValue(topic, out var fields))
            _known[topic] = fields = [];
        foreach (var field in schema.Fields!)
        {
            if (fields.Count < MaxFields || fields.ContainsKey(field.Name))
                fields[field.Name] = field;
        }
    }
}
