using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;

namespace Millrace.Connect.Objects.Layout;

/// <summary>
/// Hands records to the writers of their partitions, and bounds the memory that they take. While records keep coming,
/// the objects that have ended are uploaded beside the writes, and a later call reports the outcome.
/// </summary>
internal sealed class ObjectTask(SinkContext context, ObjectFormat format, IObjectStore store) : ISinkTask
{
    private const int PartitionsAtOnce = 4;
    private readonly Dictionary<TopicPartition, PartitionWriter> _writers = [];
    private readonly Partitioner _partitioner = new(context.Config);
    private readonly string _onNull = context.Config[ObjectProperties.BehaviorOnNullValues];
    private readonly int _maxBytes = context.Config[ObjectProperties.MaxBufferBytes];
    private readonly LineBuffers _buffers = new();
    private readonly CancellationTokenSource _disposed = new();
    private List<Upload> _uploads = [];
    private Task _uploading = Task.CompletedTask;
    private bool _hasWrittenSinceFlush;
    private bool _hasNotedTombstone;

    public IOriginStore Origins => Writers;

    private TopicWriters Writers => new(store, context.Name, topic => _partitioner.WritersKeyOf(topic, format.Suffix));

    private long Bytes => _writers.Values.Sum(writer => writer.Bytes);

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public async Task<IReadOnlyDictionary<TopicPartition, long>> StoredOffsetsAsync(CancellationToken cancellation)
    {
        foreach (var id in context.Partitions)
        {
            // Writing the state back gives it a new version, which fences the partition's earlier task.
            var key = _partitioner.StateKeyOf(id);
            var state = await StateOfAsync(id, cancellation);
            if (state.Version is null)
                await Writers.RequireFreeAsync(id.Topic, cancellation);
            _writers[id] = WriterOf(key, await state.WriteAsync(store, key, cancellation));
        }
        return Durable();
    }

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        var now = Now;
        _hasWrittenSinceFlush = true;
        foreach (var range in batch.Ranges)
            _writers[range.Partition].Begin(range.From);
        foreach (var record in batch.Records)
        {
            if (!_writers.TryGetValue(record.Partition, out var writer))
            {
                var stored = await StateOfAsync(record.Partition, cancellation);
                writer = WriterOf(null, new PartitionState { TypesAllTimes = stored.TypesAllTimes });
                _writers[record.Partition] = writer;
            }
            try
            {
                if (!record.IsTombstone || WritesTombstone(record))
                    writer.Add(record, now);
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                await batch.RejectAsync(record, (e as Schemas.Converters.FieldException)?.Field, e.Message);
            }
            if (writer.Bytes >= _maxBytes)
                await CompleteUploadsAsync(cancellation);
            if (writer.Bytes < _maxBytes)
                continue;
            writer.Close();
            await UploadAsync(waits: true, cancellation);
        }
        foreach (var range in batch.Ranges)
            _writers[range.Partition].Advance(range.To, now);
    }

    public async Task<IReadOnlyDictionary<TopicPartition, long>?> FlushAsync(
        bool isFinal, CancellationToken cancellation)
    {
        var waits = isFinal || !_hasWrittenSinceFlush;
        _hasWrittenSinceFlush = false;
        if (waits || _uploading.IsCompleted || Bytes >= _maxBytes)
            await CompleteUploadsAsync(cancellation);
        var (now, bytes) = (Now, Bytes);
        foreach (var writer in _writers.Values.OrderByDescending(writer => writer.Bytes))
        {
            if (isFinal || bytes >= _maxBytes)
                writer.Close();
            else
                writer.CloseIfDue(now);
            bytes -= writer.Bytes;
        }
        if (_uploads.Count == 0)
            await UploadAsync(waits, cancellation);
        return Durable();
    }

    public async Task SetOffsetsAsync(
        IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
    {
        foreach (var (id, offset) in offsets)
        {
            var key = _partitioner.StateKeyOf(id);
            var old = await StateOfAsync(id, cancellation);
            var resets = old.Resets + (old.Version is null ? 0 : 1);
            foreach (var other in await Writers.OthersAsync(id.Topic, cancellation))
            {
                var theirs = await PartitionState.ReadAsync(store, _partitioner.StateKeyOf(id, other), cancellation);
                resets = Math.Max(resets, theirs.Resets + 1);
            }
            await (old with { Next = offset, Resets = resets, Cuts = [], Objects = [] })
                .WriteAsync(store, key, cancellation);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _disposed.CancelAsync();
        await _uploading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _disposed.Dispose();
        store.Dispose();
    }

    /// <summary>Starts to upload the ranges that have ended. The previous uploads must be complete.</summary>
    private async Task UploadAsync(bool waits, CancellationToken cancellation)
    {
        _uploads = [.. _writers.Values.Select(writer => writer.TakeUpload()).OfType<Upload>()];
        if (_uploads.Count == 0)
            return;
        _uploading = Parallel.ForEachAsync(_uploads,
            new ParallelOptions { MaxDegreeOfParallelism = PartitionsAtOnce, CancellationToken = _disposed.Token },
            async (upload, token) => await upload.Writer.UploadAsync(upload, token));
        if (waits)
            await CompleteUploadsAsync(cancellation);
    }

    /// <summary>Waits for the running uploads. After a failure, each call throws it.</summary>
    private async Task CompleteUploadsAsync(CancellationToken cancellation)
    {
        await _uploading.WaitAsync(cancellation);
        foreach (var upload in _uploads)
            upload.Writer.Complete(upload);
        _uploads = [];
    }

    /// <summary>A new partition gets the column types of its topic's first.</summary>
    private async Task<PartitionState> StateOfAsync(TopicPartition id, CancellationToken cancellation)
    {
        var state = await PartitionState.ReadAsync(store, _partitioner.StateKeyOf(id), cancellation);
        if (state.Version is not null)
            return state;
        return state with
        {
            TypesAllTimes = id.Partition == 0
                || (await StateOfAsync(new TopicPartition(id.Topic, 0), cancellation)).TypesAllTimes,
        };
    }

    private PartitionWriter WriterOf(string? key, PartitionState state) => new(store, format, _partitioner,
        _buffers, new Rotation(context.Config[ObjectProperties.FlushSize],
            context.Config[ObjectProperties.RotateScheduleIntervalMs],
            context.Config[ObjectProperties.RotateIntervalMs]), key, state);

    private Dictionary<TopicPartition, long> Durable() => _writers.Where(writer => writer.Value.Durable is not null)
        .ToDictionary(writer => writer.Key, writer => writer.Value.Durable!.Value);

    private bool WritesTombstone(SinkRecord record)
    {
        if (_onNull == "fail")
            throw new FormatException("the record is a tombstone, and behavior.on.null.values is fail");
        if (!_hasNotedTombstone && !context.Config.Given.ContainsKey(ObjectProperties.BehaviorOnNullValues))
            context.Log($"tombstones such as {record.Id.As("record")} are left out; see behavior.on.null.values");
        _hasNotedTombstone = true;
        return _onNull == "write";
    }
}
