using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Layout;

/// <summary>When a range of records ends. A limit of time that is not above 0 does not apply.</summary>
internal readonly record struct Rotation(int Records, long ScheduleMs, long RecordSpanMs);

/// <summary>Ranges that have ended, with their objects and the memory that those take.</summary>
/// <param name="From">The offset before which all records were uploaded earlier.</param>
internal sealed record Upload(PartitionWriter Writer, long? From, List<Cut> Cuts, List<OpenObject> Objects, long Bytes);

/// <summary>
/// Writes one partition's records to objects exactly once.
/// 1. The objects of a range, and their names, are a function of its records and of its <see cref="Cut"/>.
/// 2. The cuts are stored, by a conditional write, before any of their objects is uploaded.
/// 3. A task that finds stored cuts repeats exactly those, so it and a frozen predecessor upload the same objects.
/// 4. One <see cref="Upload"/> at a time runs beside the other calls. It alone has its objects, and changes the state.
/// </summary>
/// <param name="stateKey">Null in a replay of dead letters, which has no offsets.</param>
internal sealed class PartitionWriter(IObjectStore store, ObjectFormat format, Partitioner partitioner,
    LineBuffers buffers, Rotation rotation, string? stateKey, PartitionState state)
{
    private const int Uploads = 4;
    private const int BytesPerObject = 4096;
    private const int IdleMs = 1000;
    private static readonly ConditionalWeakTable<Schema, string> SchemaTexts = [];
    private readonly Queue<Cut> _repeated = new(state.Cuts);
    private readonly List<Cut> _cuts = [];
    private readonly List<OpenObject> _objects = [];
    private readonly Dictionary<(string Topic, string? Directory, bool IsTombstone, string? Schema), OpenObject> _open =
        [];
    private readonly NewColumns _columns = new(state.TypesAllTimes);
    private readonly string? _mark = stateKey is null ? "replay" : state.Resets > 0 ? $"r{state.Resets}" : null;
    private PartitionState _state = state;
    private bool _isUploading;
    private int _closed;
    private int _records;
    private long _openBytes;
    private long _position;
    private long? _clock;
    private long _firstTime;

    /// <summary>The offset before which all records are uploaded; null before the first record.</summary>
    public long? Durable { get; private set; } = state.Next;

    /// <summary>About the memory that the buffered records take, also during their upload.</summary>
    public long Bytes { get; private set; }

    private long Clock => _repeated.TryPeek(out var cut) ? cut.Clock : _clock!.Value;

    public void Begin(long from) => (Durable, _position) = (Durable ?? from, from);

    /// <summary>Notes that all records before an offset have been added or rejected.</summary>
    public void Advance(long offset, long now)
    {
        if (offset > _position)
            (_position, _clock) = (offset, _clock ?? now);
        while (_repeated.TryPeek(out var cut) && cut.To <= offset)
        {
            Close(_repeated.Dequeue());
            _clock = cut.To < offset ? now : null;
        }
    }

    /// <summary>Adds a record, or throws what the runtime takes for poison and adds nothing.</summary>
    public void Add(SinkRecord record, long now)
    {
        Advance(record.Offset, now);
        if (_records > 0 && (partitioner.Separates(Clock, now)
            || (rotation.RecordSpanMs > 0 && partitioner.TimeOf(record, now) - _firstTime >= rotation.RecordSpanMs)))
            Close();
        if (_records == 0)
            (_clock, _firstTime) = (now, rotation.RecordSpanMs > 0 ? partitioner.TimeOf(record, now) : 0);
        var schema = format.HasColumns && record.ValueSchema is { IsInferred: false } declared
            ? SchemaTexts.GetValue(declared, static first => first.ToString()) : null;
        var place = (record.Topic, Directory: partitioner.DirectoryOf(record, Clock), record.IsTombstone, schema);
        long bytes = record.Raw.Length + 64;
        if (!_open.TryGetValue(place, out var open) || !Takes(open, record))
        {
            open = ObjectWith(record, place.Directory);
            _objects.Add(_open[place] = open);
            bytes += BytesPerObject;
        }
        (Bytes, _openBytes, _records) = (Bytes + bytes, _openBytes + bytes, _records + 1);
        Advance(record.Offset + 1, now);
        if (_records >= rotation.Records)
            Close();
    }

    /// <summary>Ends the current range, unless its end is already stored.</summary>
    public void Close()
    {
        if (_repeated.Count == 0 && _clock is { } clock)
            Close(new Cut(_position, clock));
    }

    public void CloseIfDue(long now)
    {
        if (now - _clock >= (_records == 0 ? IdleMs : rotation.ScheduleMs > 0 ? rotation.ScheduleMs : long.MaxValue))
            Close();
    }

    /// <summary>Takes the ranges that have ended; null if there are none. The previous upload must be complete.
    /// </summary>
    public Upload? TakeUpload()
    {
        Invariant.That(!_isUploading);
        if (_cuts.Count == 0 || _repeated.Count > 0)
            return null;
        var upload = new Upload(this, Durable, [.. _cuts], _objects[.._closed], Bytes - _openBytes);
        _objects.RemoveRange(0, _closed);
        _cuts.Clear();
        _closed = 0;
        _isUploading = true;
        return upload;
    }

    public async Task UploadAsync(Upload upload, CancellationToken cancellation)
    {
        var keys = upload.Objects.SelectMany(open => open.Keys).ToList();
        if (keys is [var first, ..] && stateKey is not null && upload.From == 0 && _state is { Next: null, Resets: 0 })
            await RequireAbsentAsync(first, cancellation);

        // A repeated range has other objects if the configuration has changed, or the topic was compacted.
        var stale = _state.Objects.Except(keys).ToList();
        if (keys.Count > 0)
            await SaveAsync(_state with { Next = upload.From, Cuts = upload.Cuts, Objects = [.. keys, .. stale] },
                cancellation);
        await Parallel.ForEachAsync(upload.Objects,
            new ParallelOptions { MaxDegreeOfParallelism = Uploads, CancellationToken = cancellation },
            async (open, token) => await open.UploadAsync(store, token));
        foreach (var key in stale)
            await store.DeleteAsync(key, cancellation);
        await SaveAsync(_state with { Next = upload.Cuts[^1].To, Cuts = [], Objects = [] }, cancellation);
    }

    /// <summary>Notes that <see cref="UploadAsync"/> has succeeded.</summary>
    public void Complete(Upload upload)
    {
        foreach (var open in upload.Objects)
            open.Release();
        Durable = upload.Cuts[^1].To;
        Bytes -= upload.Bytes;
        _isUploading = false;
    }

    /// <summary>JSON without a schema begins a new object when a field changes its type.</summary>
    private static bool Takes(OpenObject open, SinkRecord record)
    {
        try
        {
            open.Add(record);
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private OpenObject ObjectWith(SinkRecord first, string? directory)
    {
        var open = new OpenObject(
            format, _columns, buffers, partitioner.KeyOf(first, directory, _mark), !first.IsTombstone);
        try
        {
            open.Add(first);
            return open;
        }
        catch
        {
            open.Release();
            throw;
        }
    }

    /// <summary>Finds the objects of a writer that has left no <see cref="TopicWriters"/>, such as release 0.2.0.
    /// </summary>
    private async Task RequireAbsentAsync(string key, CancellationToken cancellation)
    {
        if (await store.ExistsAsync(key, cancellation))
        {
            throw new ConnectorException(
                $"another connector has written the object {key}, which this one would overwrite",
                "give this connector another topics.dir. To write all records again beside those objects, stop it and "
                + "reset its offsets");
        }
    }

    private void Close(Cut cut)
    {
        _cuts.Add(cut);
        _open.Clear();
        (_closed, _records, _openBytes, _clock) = (_objects.Count, 0, 0, null);
    }

    private async Task SaveAsync(PartitionState next, CancellationToken cancellation)
    {
        if (stateKey is not null)
            _state = await next.WriteAsync(store, stateKey, cancellation);
    }
}
