using Millrace.Core.Model;
using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;

namespace Millrace.Core.Log.Cleaner;

/// <summary>Fills an offset map with the keys of a log's dirty part, apart from aborted records.</summary>
internal sealed class KeyMapper(
    OffsetMap map, CleanedTransactions transactions, Offset firstDirty, LogSettings settings)
{
    public static IOException TooSmall() =>
        new("log.cleaner.dedupe.buffer.size is too small for the keys of one batch");

    /// <summary>Adds the current batch's keys to the map; false if the map is full.</summary>
    public bool TryMap(BatchReader reader)
    {
        RecordBatch batch = reader.Current;
        bool isAborted = !batch.IsControl && transactions.OnData(batch);
        if (batch.IsControl)
            transactions.OnMarker(batch, out _);
        if (batch.LastOffset < firstDirty.Value)
            return true;
        if (!batch.IsControl && !isAborted && !TryMapRecords(reader, batch))
            return false;
        map.AdvanceTo(batch.LastOffset);
        return true;
    }

    private bool TryMapRecords(BatchReader reader, RecordBatch batch)
    {
        if (BatchRecords.Open(batch, settings.MaxDecompressedBytes, out BatchRecords opened) is var result
            && result != DecompressResult.Ok)
            throw reader.Damaged($"it can't be decompressed ({result})");
        using (opened)
        {
            RecordEnumerator records = batch.Records(opened.Bytes);
            while (records.MoveNext())
            {
                if (records.Current.HasKey && records.Current.Offset >= firstDirty.Value
                    && !map.TryPut(records.Current.Key, records.Current.Offset))
                    return false;
            }

            return records.Error is null ? true : throw reader.Damaged(records.Error);
        }
    }
}
