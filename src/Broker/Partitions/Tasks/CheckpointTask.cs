using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Maintains the changed partitions every second and writes their offsets to the checkpoint files. Runs on the
/// maintenance loop because it blocks on the disk. A partition is tracked until a checkpoint has been written after it
/// settled.
/// </summary>
internal sealed class CheckpointTask(
    LocalReplicas topics, Func<Offset> metadataFlushed, LogCheckpoints checkpoints, ILoop loop, Action<Notice> log)
{
    private const long IntervalMs = 1000;

    /// <summary>With more changed partitions than this, the disk is crowded, and a round has several turns.</summary>
    private const int PartitionsPerTurn = 100;

    private readonly RepeatedWork _work = new(log);
    private readonly Dictionary<Partition, bool> _unsettled = []; // true: settled before the last checkpoint write
    private readonly Queue<Partition> _round = [];
    private bool _isCrowded;
    private bool _isDiskFull;

    /// <summary>The directory whose logs this task serves.</summary>
    public LogDir? Directory { get; init; }

    private UnsettledPartitions Unsettled => Directory?.Unsettled ?? topics.Unsettled;

    private bool IsOffline => Directory is { IsOffline: true };

    public void Start()
    {
        AwaitHurried();
        Schedule();
    }

    /// <summary>
    /// Checkpoints every open log, at startup or shutdown. A failure is only logged, because it merely makes crash
    /// recovery read more.
    /// </summary>
    public void Save() => TryWrite(() => topics.OpenIn(Directory));

    /// <summary>
    /// Makes the log start offsets durable, then calls back with null or the disk's error message. Thread-safe.
    /// </summary>
    public void Save(Action<string?> then) => loop.Post(() =>
    {
        string? failure = null;
        try
        {
            Write(Changed());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            failure = e.Message;
        }

        then(failure);
    });

    private void Run()
    {
        if (IsOffline)
            return;
        try
        {
            if (_round.Count == 0)
                BeginRound();
            for (var i = 0; i < PartitionsPerTurn && _round.TryDequeue(out var partition); i++)
            {
                if (_unsettled.TryGetValue(partition, out var hadSettled))
                    TryCheckpoint(partition, () => Maintain(partition, hadSettled));
            }
        }
        finally
        {
            Schedule();
        }
    }

    private void BeginRound()
    {
        // This comes first, because segments are deleted only after the new log start offset is durable.
        TryWrite(Changed);
        _isCrowded = _unsettled.Count > PartitionsPerTurn;
        foreach (var partition in _unsettled.Keys)
            _round.Enqueue(partition);
    }

    private void AwaitHurried() => Unsettled.AwaitHurried(() => loop.Post(Hurry));

    /// <summary>Between the turns of a round, the loop does its other work, and may stop.</summary>
    private void Schedule() => loop.Schedule(loop.Steady + (_round.Count > 0 ? 1 : IntervalMs), Run);

    /// <summary>
    /// Checkpoints fast-growing logs by size, to bound what recovery must re-read. The recovery points are written
    /// first: they save the most, and the checkpoint itself waits for a large flush.
    /// </summary>
    private void Hurry()
    {
        try
        {
            TryWrite(Changed);
            while (Unsettled.TakeHurried() is { } partition)
            {
                TryCheckpoint(partition, partition.Checkpoint);
                Volatile.Write(ref partition.HurryState, 0);
            }
        }
        finally
        {
            AwaitHurried();
        }
    }

    private void TryCheckpoint(Partition partition, Action checkpoint) => _work.Try(
        checkpoint, partition.Id.ToString(), "can't be checkpointed", "is checkpointed again");

    private void Maintain(Partition partition, bool hadSettled)
    {
        if (!partition.Maintain(loop.Steady, _isDiskFull || Directory is { Space.IsLow: true }, _isCrowded))
            _unsettled[partition] = false;
        else if (!hadSettled)
            _unsettled[partition] = true;
        else
            _unsettled.Remove(partition);
    }

    private ICollection<Partition> Changed()
    {
        while (Unsettled.Take() is { } partition)
            _unsettled[partition] = false;
        foreach (var partition in _unsettled.Keys.Where(it => topics.Find(it.Id.Topic, it.Id.Partition) != it).ToList())
            _unsettled.Remove(partition);
        return _unsettled.Keys;
    }

    private void Write(IEnumerable<Partition> partitions)
    {
        if (IsOffline)
            throw new IOException($"The data directory {Directory!.Path} is offline.");
        foreach (var partition in partitions)
            checkpoints.Note(partition.Log, partition.HighWatermark);
        checkpoints.NoteRecoveryPoint(MetadataFiles.Partition, metadataFlushed());
        try
        {
            checkpoints.Write();
            _isDiskFull = false;
        }
        catch (DiskFullException)
        {
            _isDiskFull = true;
            throw;
        }
    }

    private void TryWrite(Func<IEnumerable<Partition>> partitions)
    {
        if (!IsOffline)
            _work.Try(() => Write(partitions()), "The checkpoint files", "can't be written", "are written again");
    }
}
