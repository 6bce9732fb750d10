using Millrace.Client;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Converts changes, writes them in batches, and finds the row that a refusal is about.</summary>
internal sealed class RowWriter(Database database, SinkPipeline pipeline, BatchWriter writer, Refusals refusals)
{
    private readonly int _batchSize = database.Settings.BatchSize;

    /// <summary>The records that are not written yet.</summary>
    private readonly List<SinkRecord> _records = [];

    /// <summary>The table of each of those.</summary>
    private readonly List<JournalTable> _tables = [];

    /// <summary>Returns null for a change that a transform drops.</summary>
    public SinkRecord? Convert(JournalTable table, ChangeEntry change, int partition = 0)
    {
        var item = pipeline.Convert(new TopicPartition(change.Topic, partition), change);
        return item.Failure is { } failure ? throw refusals.Of(table, failure) : item.Record;
    }

    /// <summary>False if the batch must be written before the record is added.</summary>
    public bool HasRoomFor(SinkRecord record) =>
        _records is not [.., var last] || (_records.Count < _batchSize && !IsAlone(last) && !IsAlone(record));

    public void Add(JournalTable table, SinkRecord record)
    {
        _records.Add(record);
        _tables.Add(table);
    }

    /// <summary>Writes the batch, and leaves the transaction open.</summary>
    public Task FlushAsync(CancellationToken cancellation) =>
        _records.Count == 0 ? Task.CompletedTask : WriteBatchAsync(fence: null, cancellation);

    /// <summary>Writes the batch, and commits.</summary>
    public Task CommitAsync(OffsetUpdate fence, CancellationToken cancellation) => WriteBatchAsync(fence, cancellation);

    private static bool IsAlone(SinkRecord record) =>
        record.Kind == ChangeKind.Truncate || record.Raw.OwnLength > Row.LargeBytes;

    private async Task WriteBatchAsync(OffsetUpdate? fence, CancellationToken cancellation)
    {
        try
        {
            await WriteAsync(0, _records.Count, fence, cancellation);
        }
        finally
        {
            _records.Clear();
            _tables.Clear();
        }
    }

    /// <summary>The halves may succeed where the whole has not, because they are nearer the source's order.</summary>
    private async Task WriteAsync(int start, int end, OffsetUpdate? fence, CancellationToken cancellation)
    {
        try
        {
            var records = end - start == _records.Count ? _records : _records[start..end];
            await writer.WriteAsync(records, fence, isPartial: fence is null, cancellation);
        }
        catch (SinkRecordException) when (end - start > 1)
        {
            var middle = (start + end) / 2;
            await WriteAsync(start, middle, fence: null, cancellation);
            await WriteAsync(middle, end, fence, cancellation);
        }
        catch (SinkRecordException refusal) when (end > start)
        {
            await database.AbortAsync(cancellation);
            throw await refusals.OfAsync(_tables[start], _records[start], refusal, cancellation);
        }
        catch (ConnectorException e) when (database.IsAboutValues(e) && end > start)
        {
            // The error has ended the transaction, so the batch cannot be halved.
            throw refusals.OfBatch([.. _tables[start..end].Distinct()], e);
        }
    }
}
