using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;

namespace Millrace.Core.Log.Cleaner;

/// <summary>The inputs from which one cleaning decides which records to retain.</summary>
/// <param name="Map">The last offset of each key.</param>
/// <param name="Transactions">The log's transactions, tracked from its start.</param>
/// <param name="LastRecords">The last batch of each producer, which must be retained.</param>
/// <param name="End">The upper bound of the cleaning. At least the header of the batch before it is retained.</param>
/// <param name="Now">When the cleaning began.</param>
/// <param name="Settings">The topic's settings.</param>
internal sealed record CleaningRules(
    OffsetMap Map,
    CleanedTransactions Transactions,
    IReadOnlyDictionary<long, LastRecord> LastRecords,
    Offset End,
    Instant Now,
    LogSettings Settings);

/// <summary>
/// Decides which batches and records to retain, and writes them (KIP-58, KIP-534). Owned by one cleaning.
/// 1. A fully retained batch is copied unchanged; a filtered one keeps its offsets, sequence, producer and codec.
/// 2. The first cleaning that retains a tombstone, or a marker with no data left, sets the batch's delete horizon. A
/// cleaning after the horizon drops it, if <see cref="RemovesExpired"/>.
/// 3. A log that <see cref="LogSettings.StaysSmall"/> drops such a commit marker at once, unless it is the last one.
/// </summary>
internal sealed class BatchFilter(CleaningRules rules)
{
    private bool[] _stays = new bool[256];

    /// <summary>Whether tombstones and markers are dropped after their delete horizon.</summary>
    public bool RemovesExpired { get; set; }

    /// <summary>The offset after the last batch from which a tombstone or a marker was dropped.</summary>
    public Offset RemovedBelow { get; private set; }

    public long RecordsRead { get; private set; }

    public long RecordsKept { get; private set; }

    /// <exception cref="DamagedLogException">The records can't be read.</exception>
    public void Filter(BatchReader reader, ICleanedBatches target)
    {
        RecordBatch batch = reader.Current;
        bool isObsolete; // aborted data, or a marker whose transaction has no data left
        if (batch.IsControl)
        {
            isObsolete = rules.Transactions.OnMarker(batch, out AbortedTransaction? remaining);
            if (remaining is { } aborted)
                target.Keep(aborted);
        }
        else
        {
            isObsolete = rules.Transactions.OnData(batch);
        }

        bool isRedundant = isObsolete && IsRedundantCommit(batch);
        bool isDropped = isObsolete && (!batch.IsControl || isRedundant || IsPastHorizon(batch));
        if (isDropped && batch.IsControl && batch.Count > 0 && !isRedundant)
            RemovedBelow = new Offset(batch.LastOffset + 1);
        bool staysEmpty = batch.LastOffset + 1 == rules.End.Value
            || (batch.HasProducerId && rules.LastRecords.TryGetValue(batch.ProducerId, out LastRecord last)
                && last.IsIn(batch));
        if (isDropped && !staysEmpty)
            return;
        if (isDropped || !TryWriteRecords(reader, batch, isObsolete, target))
        {
            if (staysEmpty)
                WriteEmpty(batch, target);
        }
    }

    /// <summary>Writes the batch without any record.</summary>
    public static void WriteEmpty(scoped in RecordBatch batch, ICleanedBatches target)
    {
        Span<byte> header = stackalloc byte[RecordBatch.HeaderSize];
        batch.Bytes[..RecordBatch.HeaderSize].CopyTo(header);
        RecordBatchHeader.MakeEmpty(header);
        target.Append(header);
    }

    /// <summary>Begins a batch with another's offsets, producer and codec.</summary>
    public static RecordBatchBuilder BuilderLike(scoped in RecordBatch batch, long? newHorizonMs) => new()
    {
        Compression = batch.Compression,
        TimestampType = batch.TimestampType,
        BaseOffset = batch.BaseOffset,
        LastOffsetDelta = batch.LastOffsetDelta,
        PartitionLeaderEpoch = batch.PartitionLeaderEpoch,
        ProducerId = batch.ProducerId,
        ProducerEpoch = batch.ProducerEpoch,
        BaseSequence = batch.BaseSequence,
        IsTransactional = batch.IsTransactional,
        IsControl = batch.IsControl,
        DeleteHorizonMs = newHorizonMs ?? (batch.HasDeleteHorizon ? batch.BaseTimestamp : (long?)null),
    };

    /// <summary>Writes the batch's retained records; false if none is retained.</summary>
    private bool TryWriteRecords(BatchReader reader, RecordBatch batch, bool isObsolete, ICleanedBatches target)
    {
        if (BatchRecords.Open(batch, rules.Settings.MaxDecompressedBytes, out BatchRecords opened) is var result
            && result != DecompressResult.Ok)
            throw reader.Damaged($"it can't be decompressed ({result})");
        using (opened)
        {
            int kept = SelectRetained(reader, batch, opened.Bytes, out int count, out bool hasTombstones);
            RecordsRead += count;
            RecordsKept += kept;
            if (kept == 0)
                return false;
            bool startsHorizon = !batch.HasDeleteHorizon && (hasTombstones || (isObsolete && batch.IsControl));
            if (kept == count && !startsHorizon)
                target.Append(batch.Bytes);
            else
                Rebuild(batch, opened.Bytes, startsHorizon, target);
            return true;
        }
    }

    private int SelectRetained(
        BatchReader reader, RecordBatch batch, ReadOnlySpan<byte> bytes, out int count, out bool hasTombstones)
    {
        count = 0;
        int kept = 0;
        hasTombstones = false;
        RecordEnumerator records = batch.Records(bytes);
        while (records.MoveNext())
        {
            if (count == _stays.Length)
                Array.Resize(ref _stays, 2 * count);
            bool stays = batch.IsControl || IsRetained(batch, records.Current);
            _stays[count++] = stays;
            kept += stays ? 1 : 0;
            hasTombstones |= stays && !records.Current.HasValue;
        }

        return records.Error is null ? kept : throw reader.Damaged(records.Error);
    }

    private bool IsRetained(scoped in RecordBatch batch, scoped in Record record)
    {
        if (record.Offset > rules.Map.LatestOffset)
            return true;
        if (!record.HasKey || record.Offset < rules.Map.OffsetOf(record.Key))
            return false;
        if (record.HasValue || !IsPastHorizon(batch))
            return true;
        RemovedBelow = new Offset(batch.LastOffset + 1);
        return false;
    }

    /// <summary>
    /// Whether no reader needs a marker whose transaction has no data left. A reader that has that data ends it with
    /// the marker of the producer's next transaction, and later records replace the data whatever that marker says.
    /// </summary>
    private bool IsRedundantCommit(scoped in RecordBatch batch) =>
        rules.Settings.StaysSmall && RemovesExpired && batch.IsControl && CleanedTransactions.IsCommit(batch)
        && rules.LastRecords.TryGetValue(batch.ProducerId, out LastRecord last)
        && last.LastDataOffset > batch.LastOffset;

    private bool IsPastHorizon(scoped in RecordBatch batch) =>
        RemovesExpired && batch.HasDeleteHorizon && batch.BaseTimestamp <= rules.Now.Milliseconds;

    private void Rebuild(RecordBatch batch, ReadOnlySpan<byte> bytes, bool startsHorizon, ICleanedBatches target)
    {
        using RecordBatchBuilder builder = BuilderLike(
            batch, startsHorizon ? (rules.Now + rules.Settings.DeleteRetentionMs).Milliseconds : null);
        RecordEnumerator records = batch.Records(bytes);
        for (int i = 0; records.MoveNext(); i++)
        {
            if (_stays[i])
                builder.Append(records.Current);
        }

        target.Append(builder.Build());
    }
}
