using Millrace.Schemas.Changes;

namespace Millrace.Connect.Sinks;

/// <summary>For sinks that take a row's key from its value: see <see cref="FillerKeys"/>.</summary>
public static class Fillers
{
    /// <summary>Refuses the record of a deleted row if one of the fields may have a filler.</summary>
    /// <exception cref="SinkRecordException">All fields outside the record's key look like fillers.</exception>
    public static void RefuseAsKey(SinkRecord record, IEnumerable<string> fields)
    {
        if (record.IsOfDeletedRow
            && FillerKeys.Find(record.Row ?? record.Before, record.Key, record.Source, fields) is { } name)
            throw Refusal(name, record);
    }

    internal static SinkRecordException Refusal(string field, SinkRecord? record) =>
        new(FillerKeys.Problem, field, record)
        {
            Remedy = "key the target by the record's key, or delete the row there and set REPLICA IDENTITY FULL on "
                + "the source table,",
        };
}
