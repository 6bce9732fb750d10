using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Copying;

/// <summary>Turns the rows of one table into batches of a snapshot's changes. Owned by one task.</summary>
/// <param name="newSource">Makes source blocks at the snapshot's position.</param>
internal sealed class SnapshotEvents(
    ConnectorConfig config, JournalTable table, TableSchema schema, Func<ISourceBlock> newSource, Action<Notice> log)
    : IRecordWriter, ICaptureProgress
{
    /// <summary>Each garbage collection visits the batches of all of a copy's jobs.</summary>
    private const int MaxBatchBytes = 1 << 20;

    /// <summary>What a row costs beside its cells, with the event that a reader may make of it.</summary>
    private const int RowBytes = 600;

    /// <summary>Small rows share arrays of this size, which stay out of the large object heap.</summary>
    private const int BlockBytes = 64 * 1024;

    private readonly string _runId = Guid.CreateVersion7().ToString();
    private readonly RowChange _change = new() { Operation = Operation.Read };
    private readonly long _readMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    private readonly RowEvents _events = new(newSource());
    private ChangePublisher? _publisher;
    private List<ChangeEntry> _batch = [];
    private Memory<byte> _free;
    private long _bytes;

    /// <summary>The row that <see cref="AddAsync"/> takes.</summary>
    public Row Row => _change.After;

    public bool IsFull => _bytes >= MaxBatchBytes;

    public bool IsEmpty => _batch.Count == 0;

    ConnectorFindings ICaptureProgress.Findings { get; } = new();

    private SourcePosition Position => new() { CommitMicros = _readMs * 1000, Snapshot = "true" };

    /// <summary>Describes a table by the schema of its events.</summary>
    public static DescribedTable Describe(ViewTable table, TableSchema schema, Migration? creation) => new(table,
        schema.HasOwnEnvelope ? null : schema.ValueSchema.Fields!.First(field => field.Name == "after").Schema,
        [.. schema.Keys.Select(key => key.FieldName)], creation);

    public ValueTask AddAsync(CancellationToken cancellation)
    {
        _publisher ??= new ChangePublisher(config, _runId, newSource(), this, this, log) { WritesRows = true };
        return _publisher.PublishUncountedAsync(schema, _change, Position, cancellation);
    }

    /// <summary>The source block that all of these events have.</summary>
    public byte[] SourceJson()
    {
        var output = new JsonOutput();
        newSource().WriteSource(schema.Names.Schema, schema.Names.Table, Position, output);
        return output.Since(",\"source\":".Length).ToArray();
    }

    public IReadOnlyList<ChangeEntry> Take()
    {
        var taken = _batch;
        _batch = new List<ChangeEntry>(taken.Count);
        _bytes = 0;
        return taken;
    }

    ValueTask IRecordWriter.WriteAsync(in SourceRecord record, CancellationToken cancellation)
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(record.Timestamp ?? _readMs);
        if (record.Definition is { } definition)
        {
            var value = Keep(record.Value);
            var origin = value.IsEmpty ? default : Cell.Take(ref value).Bytes; // A tombstone has no value.
            var row = new StoredRow(definition, Keep(record.Key), origin, value, record.Headers ?? [], _events)
            {
                Time = time,
            };
            _batch.Add(new ChangeEntry(table, row));
            _bytes += RowBytes + row.Bytes;
            return default;
        }

        var read = new ReadRecord(0, 0, time, null, null, record.Headers ?? [])
        {
            KeyBytes = Keep(record.Key, schema.KeyPrefix),
            ValueBytes = Keep(record.Value, schema.ValuePrefix),
        };
        _batch.Add(new ChangeEntry(table, record.Topic, read));
        _bytes += read.OwnLength;
        return default;
    }

    void ICaptureProgress.Captured(int changes)
    {
        // The rows of a copy are no changes of the capture.
    }

    private RecordBytes Keep(ArraySegment<byte> bytes, byte[] prefix)
    {
        if (bytes.Array is null)
            return default;
        var sharesPrefix = prefix.Length > 0 && bytes.AsSpan().StartsWith(prefix);
        return sharesPrefix ? new(Keep(bytes[prefix.Length..]), prefix) : new(Keep(bytes));
    }

    private ReadOnlyMemory<byte> Keep(ArraySegment<byte> bytes)
    {
        if (bytes.Count >= MaxBatchBytes)
        {
            _publisher = null; // The event keeps the publisher's buffer, and the next row gets another.
            return bytes;
        }
        if (bytes.Count >= _free.Length)
            _free = GC.AllocateUninitializedArray<byte>(Math.Max(BlockBytes, bytes.Count));
        var kept = _free[..bytes.Count];
        bytes.AsMemory().CopyTo(kept);
        _free = _free[bytes.Count..];
        return kept;
    }
}
