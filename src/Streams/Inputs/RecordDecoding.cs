using Millrace.Protocol.Records;
using Millrace.Streams.Formats;
using Millrace.Streams.Operators;
using Millrace.Streams.Values;

namespace Millrace.Streams.Inputs;

/// <summary>The part of reading a record that depends on no other record, so that any thread can do it.</summary>
internal static class RecordDecoding
{
    public static Held Read(
        this RowDecoder decoder, int partition, in Record record, Datum[] row, bool withTrace = false)
    {
        try
        {
            var kind = decoder.Decode(partition, record, row);
            return new Held(record.Offset, kind, row, null)
            {
                Mismatch = decoder.Mismatch,
                Arrival = kind == ChangeKind.Put ? decoder.ArrivalOf(record) : default,
                CountedTimes = kind == ChangeKind.Put ? decoder.CountedTimes : 0,
                HasGivenTime = record.HeaderCount == 1 && GivenTimes.AreIn(record),
                Trace = withTrace ? TraceHeaders.Of(record) : null,
            };
        }
        catch (SqlException e)
        {
            return new Held(record.Offset, ChangeKind.None, row, null)
            {
                Dropped = new DroppedRecord("undecodable", e.Message, record.HasKey ? record.Key.ToArray() : null,
                    record.HasValue ? record.Value.ToArray() : null),
                HasKey = decoder.Relation.Key is not null && decoder.TryReadKey(record, row),
                Mismatch = decoder.Mismatch,
            };
        }
    }

    /// <summary>The memory that a record takes while it waits.</summary>
    public static long SizeOf(in Held held) =>
        RowSize.Of(held.Row) + (held.Dropped?.Key?.Length ?? 0) + (held.Dropped?.Value?.Length ?? 0)
        + (held.Trace?.Bytes.Length ?? 0);
}
