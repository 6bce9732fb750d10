using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Core.Log.Cleaner;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Compacts the logs of compacted topics one at a time, dirtiest first, on its own loop. When idle, it checks for work
/// every log.cleaner.backoff.ms without reading the disk. Owned by the node.
/// 1. A log that cannot be compacted is reported, left unchanged and retried later; other logs are unaffected.
/// 2. The checkpoint never overstates how much of a log is clean.
/// 3. It is disposed after its loop has stopped, so an interrupted compaction leaves no files.
/// </summary>
internal sealed partial class CleanerTask(
    LocalReplicas topics, ILoop loop, BrokerSettings settings, LogCheckpoints checkpoints,
    Action<Notice> log) : IDisposable
{
    private const long RetryMs = 300_000;

    private readonly OffsetMap _map = new(
        settings[BrokerConfigs.LogCleanerDedupeBufferSize], settings[BrokerConfigs.LogCleanerIoBufferLoadFactor]);
    private readonly Dictionary<TopicPartition, Uuid> _known = [];
    private readonly Dictionary<TopicPartition, Instant> _failed = [];
    private readonly long _backoffMs = settings[BrokerConfigs.LogCleanerBackoffMs];
    private readonly double _bytesPerMs = settings[BrokerConfigs.LogCleanerIoMaxBytesPerSecond] / 1000;
    private Partition? _partition;
    private Cleaning? _cleaning;
    private Instant _begun;
    private double _bytes;

    /// <summary>The directory whose logs this task serves.</summary>
    public LogDir? Directory { get; init; }

    public void Start()
    {
        if (settings[BrokerConfigs.LogCleanerEnable])
            loop.Schedule(loop.Steady + _backoffMs, Run);
    }

    public void Dispose()
    {
        _cleaning?.Dispose();
        _erasing?.Dispose();
    }

    private void Run()
    {
        if (Directory is { IsOffline: true })
        {
            _map.Release();
            return;
        }

        try
        {
            ForgetDeleted();
            if (TryBeginErasure())
                return;
            if (Dirtiest() is { } next)
            {
                Begin(next);
                return;
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            log($"The log cleaner can't select a log to compact: {failure.Message.As("failure_message")}");
        }

        _map.Release();
        loop.Schedule(loop.Steady + _backoffMs, Run);
    }

    private Partition? Dirtiest()
    {
        Partition? dirtiest = null;
        double ratio = -1;
        foreach (var partition in topics.OpenIn(Directory))
        {
            if (partition.Log.Settings is { Compact: false, StaysSmall: false } || partition.Log.IsOffline
                || (_failed.TryGetValue(partition.Id, out var retry) && loop.Steady < retry))
                continue;
            var candidate = Guarded(partition, () =>
            {
                // A tiered log is compacted in the store, but also only below its active segment.
                partition.RollForCompaction(loop.Now);
                return partition.Log.Settings is { Compact: true, IsTiered: false } ? ToClean(partition) : null;
            });
            if (candidate is { IsDue: true } && candidate.Ratio > ratio)
                (dirtiest, ratio) = (partition, candidate.Ratio);
        }

        return dirtiest;
    }

    private void Begin(Partition partition)
    {
        if (partition.Log.Settings.Delete)
            partition.ApplyRetention(loop.Now);
        _known[partition.Id] = partition.TopicId;
        var target = ToClean(partition);
        if (!target.IsDue)
        {
            loop.Post(Run);
            return;
        }

        _partition = partition;
        _cleaning = new Cleaning(target, _map, partition.Gate, loop.Now)
        {
            BeforeGaps = below =>
            {
                checkpoints.NoteGaps(partition.Log, below);
                checkpoints.Write();
            },
            IsFullyReplicated = () => partition.IsFullyReplicated,
        };
        _begun = loop.Steady;
        _bytes = 0;
        loop.Post(Step);
    }

    private LogToClean ToClean(Partition partition) =>
        LogToClean.Of(partition.Log, checkpoints.CleanedTo(partition.Id), partition.LastStableOffset, loop.Now);

    /// <summary>Compacts about one megabyte, and schedules the next step within the I/O rate limit.</summary>
    private void Step()
    {
        if (Guarded(_partition!, () => (object?)_cleaning!.Step()) is long bytes)
        {
            _bytes += bytes;
            var next = _begun + (long)Math.Min(_bytes / _bytesPerMs, long.MaxValue / 2);
            if (next <= loop.Steady)
                loop.Post(Step);
            else
                loop.Schedule(next, Step);
            return;
        }

        _cleaning!.Dispose();
        (Directory?.Unsettled ?? topics.Unsettled).Add(_partition!);
        Note(_partition!, _cleaning);
        loop.Post(Run);
    }

    private void Note(Partition partition, Cleaning cleaning)
    {
        try
        {
            if (_failed.ContainsKey(partition.Id))
                return;
            checkpoints.NoteCleaned(partition.Id, cleaning.End);
            checkpoints.Write();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            log($"{OffsetCheckpoint.Cleaner.As("offset_checkpoint_cleaner")} can't be written: "
                + $"{failure.Message.As("failure_message")}");
        }
    }

    /// <summary>Runs the work. On failure, logs it, postpones the log's compaction and returns null.</summary>
    private T? Guarded<T>(Partition partition, Func<T?> work)
        where T : class
    {
        try
        {
            var result = work();
            _failed.Remove(partition.Id);
            return result;
        }
        catch (CleaningAbandonedException)
        {
            _failed[partition.Id] = loop.Steady + _backoffMs;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (!partition.Log.IsOffline)
                log($"{partition.Id.As("partition_id")} can't be compacted and is left unchanged: "
                    + $"{failure.Message.TrimEnd('.').As("failure_message")}.");
            if (failure is DamagedLogException && partition.Image.Replicas.Length > 1)
                partition.Log.FindDamage(); // Nothing else reads a follower's log, and only reads start a repair.
            _failed[partition.Id] = loop.Steady + RetryMs;
        }

        return null;
    }

    /// <summary>
    /// Drops the cleaner offsets of deleted topics, which must not apply to a new topic of that name.
    /// </summary>
    private void ForgetDeleted()
    {
        foreach (var id in checkpoints.Cleaned.Concat(_known.Keys).Distinct().ToList())
        {
            var hosted = topics.Find(id.Topic)?.Replica(id.Partition);
            if (hosted is not null && _known.TryAdd(id, hosted.TopicId))
                continue;
            if (hosted is not null && hosted.TopicId == _known[id])
                continue;
            checkpoints.NoteCleaned(id, Offset.None);
            _known.Remove(id);
            _failed.Remove(id);
        }

        checkpoints.Write();
    }
}
