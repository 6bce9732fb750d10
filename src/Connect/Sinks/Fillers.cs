using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks;

/// <summary>
/// PostgreSQL sends only the replica identity of a deleted row. The event has null, the default or zero in the other
/// columns, and a key that is made of such a filler would find another row.
/// </summary>
public static class Fillers
{
    /// <summary>Refuses the record of a deleted row if one of the fields may have a filler.</summary>
    /// <exception cref="SinkRecordException">All fields outside the record's key look like fillers.</exception>
    public static void RefuseAsKey(SinkRecord record, IEnumerable<string> fields)
    {
        if (record.IsOfDeletedRow)
            RefuseAsKey(record.Row ?? record.Before, record.Key, record.Source, fields, record);
    }

    internal static void RefuseAsKey(
        Struct? deleted, Value key, Struct? source, IEnumerable<string> fields, SinkRecord? record = null)
    {
        if (deleted is null || key.IsNull || source?["connector"].Text is not (null or "postgresql"))
            return;

        // Fields that begin with two underscores are metadata that a transform has added.
        var others = deleted.Schema.Fields!.Zip(deleted.Values)
            .Where(field => !field.First.Name.StartsWith("__", StringComparison.Ordinal)
                && (key.Struct is { } named ? named.Schema.IndexOf(field.First.Name) < 0 : field.Second != key))
            .ToList();
        if (others.TrueForAll(field => IsFiller(field.First.Schema, field.Second))
            && fields.Intersect(others.Select(field => field.First.Name)).FirstOrDefault() is { } name)
            throw new SinkRecordException("the delete has only the replica identity of its row, so this field of the "
                + "target's key is unknown", name, record)
            {
                Remedy = "key the target by the record's key, or delete the row there and set REPLICA IDENTITY FULL on "
                    + "the source table,",
            };
    }

    private static bool IsFiller(Schema? schema, Value value) => value.IsNull || value.IsUnchanged
        || (schema?.Default is { } json && Value.OfJson(json).Text == value.Text) || value.Kind switch
        {
            DataKind.Boolean => value == Value.Of(false),
            DataKind.Integer or DataKind.Number => value.AsDouble == 0,
            DataKind.Bytes => !value.AsBytes.Span.ContainsAnyExcept((byte)0),
            DataKind.String => IsZero(value),
            DataKind.Array => value.Items.Count == 0,
            DataKind.Map => value.Entries.Count == 0,
            _ => value.Struct?.Values.All(member => IsFiller(null, member)) == true,
        };

    private static bool IsZero(Value text) => text.Text is "" or "0" or "AA==" or "{}" or "P0Y0M0DT0H0M0S"
        || (Guid.TryParse(text.Text, out var id) && id == Guid.Empty)
        || (Temporal.TryParse(text.Utf8.Span, out var time) && time is { Seconds: 0, Nanos: 0 });
}
