using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Verifies the committed records of a data directory in passes, one log after another, and has each range compared
/// with the other replicas. The log reports the damage that it finds, which starts a repair. Runs on the cleaner loop.
/// 1. It reads no more than its rate allows, and saves up no credit.
/// 2. A pass continues after a restart. Problems are kept only in memory, so it first repeats the logs that had one.
/// 3. A log that had a problem is not passed while no other replica responds, since that would resolve the problem.
/// </summary>
/// <param name="comparison">Null on a single node.</param>
internal sealed class ScrubTask(
    LocalReplicas topics, LogDir directory, BrokerSettings settings, IReplicaComparison? comparison,
    Action<Notice> log)
{
    /// <summary>Leaves the disk to the clients and followers that catch up after a start.</summary>
    private const long StartDelayMs = 60_000;

    private const long SaveMs = 60_000;
    private const long UnansweredMs = 5000;
    private const long MinPauseMs = 1000;
    private const int MaxStepBytes = 4 << 20;

    /// <summary>What a step costs at least, for its seeks and its request.</summary>
    private const int MinStepBytes = 32 << 10;

    private readonly long _intervalMs = Math.Min(settings[ScrubConfigs.IntervalMs], long.MaxValue / 4);
    private readonly long _bytesPerSecond = settings[ScrubConfigs.BytesPerSecond];
    private readonly RepeatedWork _work = new(log);
    private readonly HashSet<TopicPartition> _differing = []; // in this pass
    private ScrubCheckpoint? _saved;
    private Queue<Partition> _left = [];
    private int _inOrder; // the last logs of _left, which follow the repeated ones
    private Offset _next;
    private Offset _end; // of the first log that is left, as it was when the pass reached it; None before that
    private Instant _began;
    private Instant _savesAt;
    private Totals _before;

    private ILoop Loop => directory.Cleaner;

    private ScrubCounts Counts => directory.Scrubbed;

    private ScrubCheckpoint Saved => _saved ??= Load() ?? new ScrubCheckpoint(default, null, Offset.Zero);

    public void Start()
    {
        if (_intervalMs >= 0)
            Loop.Schedule(Loop.Steady + Math.Min(_intervalMs, StartDelayMs), Resume);
    }

    /// <summary>Has the next start verify a log first, in which another read has found damage. Thread-safe.</summary>
    public void OnDamage(Partition partition)
    {
        if (_intervalMs >= 0)
            Loop.Post(() => Suspect(partition.Id));
    }

    private ScrubCheckpoint? Load()
    {
        ScrubCheckpoint? saved = null;
        _work.Try(() => saved = ScrubCheckpoint.Read(directory.Disk), "The scrub's checkpoint", "can't be read", "");
        return saved;
    }

    private void Suspect(TopicPartition id)
    {
        if (!Saved.Suspects.Contains(id))
            Save(Saved with { Suspects = [.. Saved.Suspects, id] });
    }

    private void Resume()
    {
        if (Saved.Partition is { } first)
        {
            Begin(Saved.Began, first, Saved.Offset, Saved.Suspects);
        }
        else if (Saved.Began == default || Saved.Suspects.Count > 0)
        {
            Begin(Loop.Now, new TopicPartition("", 0), Offset.Zero, Saved.Suspects);
        }
        else
        {
            Counts.LastPass = Saved.Began;
            AwaitNextPass(Saved.Began);
        }
    }

    private void Begin() => Begin(Loop.Now, new TopicPartition("", 0), Offset.Zero, repeated: []);

    private void Begin(Instant began, TopicPartition first, Offset offset, IReadOnlyList<TopicPartition> repeated)
    {
        var logs = topics.All.Where(it => it.Directory == directory).ToLookup(it => repeated.Contains(it.Id));
        var inOrder = logs[false].Where(it => !IsBefore(it.Id, first)).ToList();
        _left = new(logs[true].Concat(inOrder));
        _inOrder = inOrder.Count;
        _next = repeated.Count == 0 && _left.TryPeek(out var head) && head.Id == first ? offset : Offset.Zero;
        _differing.Clear();
        _end = Offset.None;
        _began = began;
        _savesAt = Loop.Steady + SaveMs;
        _before = new Totals(Counts.Bytes, Counts.DamagedRanges, Counts.Differences);
        Step();
    }

    private static bool IsBefore(TopicPartition one, TopicPartition other) =>
        string.CompareOrdinal(one.Topic, other.Topic) is var order
        && (order < 0 || (order == 0 && one.Partition < other.Partition));

    private void Step()
    {
        if (directory.IsOffline)
            return;
        if (NextLog() is not { } partition)
        {
            EndPass();
            return;
        }

        if (Loop.Steady >= _savesAt && _left.Count <= _inOrder)
            Save(Saved with { Began = _began, Partition = partition.Id, Offset = _next });
        var from = _next;
        var step = partition.Log.Scrub(from, _end, (int)Math.Min(_bytesPerSecond, MaxStepBytes), partition.Gate);
        Count(partition, from, step);
        _next = step.End > from ? step.End : _end; // A log that changes under the scrub waits for the next pass.
        if (comparison is null || step.Digest is not { } digest || partition.Image.Replicas.Length == 1)
        {
            Pause(step.BytesRead);
            return;
        }

        comparison.Compare(partition, new ScrubbedRange(from, step.End, digest), agreement =>
        {
            if (agreement == Agreement.Unknown && Saved.Suspects.Contains(partition.Id))
            {
                _next = from;
                Loop.Schedule(Loop.Steady + UnansweredMs, Step);
                return;
            }

            if (agreement == Agreement.Differs)
            {
                Counts.Differences++;
                _differing.Add(partition.Id);
                Suspect(partition.Id);
            }

            Pause(2 * step.BytesRead);
        });
    }

    /// <summary>The log that has records left in this pass, with <see cref="_next"/> at the first of them.</summary>
    private Partition? NextLog()
    {
        while (_left.TryPeek(out var partition))
        {
            var isHosted = topics.Find(partition.TopicId)?.Replica(partition.Id.Partition) == partition;
            if (isHosted && !partition.IsUnused && partition.TryOpen() && !partition.Log.IsOffline)
            {
                _next = Offset.Max(_next, partition.Log.LocalStartOffset);
                _end = _end == Offset.None ? partition.HighWatermark : Offset.Min(_end, partition.HighWatermark);
                if (_next < _end)
                    return partition;
            }

            _left.Dequeue();
            _next = Offset.Zero;
            _end = Offset.None;
        }

        return null;
    }

    private void Count(Partition partition, Offset from, ScrubStep step)
    {
        Counts.Bytes += step.BytesRead;
        if (step.Damage is not null || step.IsRewritten)
            Counts.DamagedRanges++;
        if (step.IsRewritten)
        {
            log($"{partition.Id.As("partition")}: the disk returned wrong bytes between offsets {from.As("from")} and "
                + $"{(step.End + -1).As("to")}. They were written again from memory. Check the disk.");
        }
    }

    private void Pause(long bytes) =>
        Loop.Schedule(Loop.Steady + (Math.Max(bytes, MinStepBytes) * 1000 / _bytesPerSecond), Step);

    private void EndPass()
    {
        comparison?.EndPass();
        Counts.Passes++;
        Counts.LastPass = _began;
        var pass = new Totals(
            Counts.Bytes - _before.Bytes, Counts.DamagedRanges - _before.Damaged,
            Counts.Differences - _before.Differences);
        if (pass.Bytes > 0)
        {
            log.Info($"The scrub of {directory.Path.As("directory")} has verified {pass.Bytes.As("bytes")} bytes. "
                + $"Damaged ranges: {pass.Damaged.As("damaged")}. Ranges that differ from other replicas: "
                + $"{pass.Differences.As("differences")}.");
        }

        var damaged = topics.OpenIn(directory).Where(it => it.Log.KnownDamage.Count > 0).Select(it => it.Id);
        Save(new ScrubCheckpoint(_began, null, Offset.Zero) { Suspects = [.. damaged.Union(_differing)] });
        AwaitNextPass(_began);
    }

    /// <summary>The wait is bounded, whatever the wall clock has done.</summary>
    private void AwaitNextPass(Instant lastBegan)
    {
        var waitMs = Math.Min(_intervalMs - (Loop.Now.Milliseconds - lastBegan.Milliseconds), _intervalMs);
        Loop.Schedule(Loop.Steady + Math.Max(waitMs, MinPauseMs), Begin);
    }

    private void Save(ScrubCheckpoint checkpoint)
    {
        _saved = checkpoint;
        _savesAt = Loop.Steady + SaveMs;
        _work.Try(
            () => checkpoint.Write(directory.Disk), ScrubCheckpoint.FileName, "can't be written", "is written again");
    }

    private readonly record struct Totals(long Bytes, long Damaged, long Differences);
}
