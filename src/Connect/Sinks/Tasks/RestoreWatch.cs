using System.Diagnostics;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Decides when a task repairs a target that a restore has left ahead of its topics. Owned by one task.
/// 1. A doubt ends only when a comparison finds no difference, or the user ends it.
/// 2. A repair runs between two writes of a task that has all of the topic's partitions.
/// </summary>
internal sealed class RestoreWatch(ISink sink, SinkContext context, RequestRouter router, RestoreNotes notes)
{
    /// <summary>A sink writes this many times as long as it compares.</summary>
    private const int PausePerComparison = 10;

    /// <summary>Later records can end a difference, as when the source sends the lost changes again.</summary>
    private static readonly ExponentialBackoff Retries = new(FirstMs: 2000, MaxMs: TimeSpan.MillisecondsPerHour);

    private readonly TableWriters _writers = new(context, router);
    private readonly HashSet<(string Topic, string Routed)> _noted = [];
    private readonly Dictionary<string, (int Attempts, long AtMs)> _due = [];
    private readonly Dictionary<string, Dictionary<TopicPartition, long>> _refillEnds = [];
    private readonly bool _notesTables = context.Config.Context.IsBackedUp && notes.HasKeys && !notes.PredatesRepairs
        && sink.KeyOf(context.Config).SettingForDeletions is null;

    private HashSet<string> _refilled = [];

    public RestoredOffsets Offsets { get; } = new(sink, router, notes);

    private static long NowMs => Environment.TickCount64;

    /// <summary>Completes the doubts, after the target's offsets are moved back and before the first write.</summary>
    public async Task BeginAsync(ISinkTask task, IReadOnlyList<SubscribedTopic> topics,
        Dictionary<TopicPartition, StartOffset> starts, CancellationToken cancellation)
    {
        await notes.UpdateHoldAsync(cancellation);
        await notes.UpdateRemovalsAsync(cancellation);
        if (notes.IsUnexamined && topics.SelectMany(topic => topic.Partitions).All(starts.ContainsKey))
        {
            var showsLosses = task.Origins is not null && !sink.UsesVersions(context.Config) && !notes.MayLackDoubts;
            var unproven = topics.Where(it => !showsLosses || !it.Partitions.Any(id => starts[id].IsInTarget));
            foreach (var topic in unproven)
                await notes.DoubtAsync(topic.Name, RestoreNotes.UnknownCount, cancellation);
            await notes.ExaminedAsync(cancellation);
        }

        _refilled = notes.Doubted is [] ? [] : await Offsets.RefilledAsync(context, cancellation);
        foreach (var topic in notes.Doubted)
        {
            if (notes.IsAccepted || topic == context.Config.TransactionTopic)
                await notes.JudgeAsync(topic, obstacle: null, cancellation);
            else if (!notes.HasKeys)
                await notes.JudgeAsync(topic, "it may get records twice, and misses lost ones", cancellation);
            else
                _due.TryAdd(topic, default);
        }

        notes.Findings.ForEach(finding => context.Ongoing?.Invoke(finding));
        foreach (var topic in _notesTables && context.Config[SinkProperties.Transforms] is [] ? topics : [])
            await NoteTableAsync(task, topic, first: null, cancellation);
    }

    public async Task BeforeWriteAsync(
        ISinkTask task, IReadOnlyList<SubscribedTopic> topics, SinkBatch batch, CancellationToken cancellation)
    {
        (string Topic, string Routed) last = default;
        foreach (var record in _notesTables ? batch.Records : [])
        {
            var name = record.Partition.Topic;
            if (record.Kind != ChangeKind.Upsert || last == (name, record.Topic))
                continue;
            last = (name, record.Topic);
            if (!_noted.Contains(last))
                await NoteTableAsync(task, Named(topics, name), record, cancellation);
        }
    }

    /// <param name="positionOf">Null for another task's partition, and for one with records in a buffer.</param>
    /// <param name="confirm">Throws if the task may no longer write.</param>
    public async Task RepairIfDueAsync(IReadOnlyList<SubscribedTopic> topics, Func<TopicPartition, long?> positionOf,
        Func<Task> confirm, CancellationToken cancellation)
    {
        foreach (var topic in _due.Count == 0 ? [] : topics)
        {
            if (!_due.TryGetValue(topic.Name, out var due) || NowMs < due.AtMs
                || topic.Partitions.Select(positionOf).Contains(null))
                continue;
            var positions = topic.Partitions.Zip(topic.Partitions.Select(positionOf))
                .ToDictionary(it => it.First, it => it.Second ?? 0);
            if (_refilled.Contains(topic.Name) && !await HasReadRefillAsync(topic.Name, positions, cancellation))
                continue;
            var comparing = Stopwatch.StartNew();
            var repair = new TopicRepair(sink, context, router, notes, topic)
            {
                Confirm = confirm,
                IsIncomplete = await Offsets.IsIncompleteAsync(context, topic.Name, cancellation),
                IsEmptied = await Offsets.IsEmptiedAsync(context, topic.Name, cancellation),
            };
            var obstacle = await repair.RunAsync(positions, cancellation);
            await notes.JudgeAsync(topic.Name, obstacle, cancellation);
            var pauseMs = Retries.DelayMs(due.Attempts) + (PausePerComparison * comparing.ElapsedMilliseconds);
            _due[topic.Name] = (due.Attempts + 1, NowMs + pauseMs);
            if (obstacle is not null)
                continue;
            _due.Remove(topic.Name);
            context.Log.Info($"the target equals restored topic {topic.Name.As("topic")}");
        }
    }

    private static SubscribedTopic Named(IReadOnlyList<SubscribedTopic> topics, string name) =>
        topics.First(topic => topic.Name == name);

    /// <summary>An earlier repair would remove rows that are about to come again.</summary>
    private async Task<bool> HasReadRefillAsync(
        string topic, Dictionary<TopicPartition, long> positions, CancellationToken cancellation)
    {
        if (!_refillEnds.TryGetValue(topic, out var ends))
        {
            _due[topic] = (0, NowMs + Retries.DelayMs(0));
            if (!await context.Config.Context.IsRefilled(topic, cancellation))
                return false;

            // A view whose result is restored, but not its topic, has failed and publishes nothing.
            ends = await router.AllOffsetsAsync(positions.Keys, OffsetSpec.Latest, cancellation);
            if (ends.Values.Sum() == 0)
                return false;
            _refillEnds[topic] = ends;
        }

        return ends.All(end => positions[end.Key] >= end.Value);
    }

    /// <summary>Only in a table that was empty can a row that the topic lacks be taken for the sink's.</summary>
    private async Task NoteTableAsync(
        ISinkTask task, SubscribedTopic topic, SinkRecord? first, CancellationToken cancellation)
    {
        var routed = first?.Topic ?? topic.Name;
        if (!_noted.Add((topic.Name, routed)))
            return;
        try
        {
            if (task.TargetOf(routed, first?.Source) is not { } name
                || notes.WasEmpty(topic, _writers.IdOf(name)) is not null)
                return;
            await using var reader = await sink.OpenReaderAsync(context.Config, cancellation);
            if (reader is not IRowRemover remover)
                return;
            remover.IncludeNamedTables();
            if (first is not null)
                await reader.ReadAsync([first], cancellation); // It learns of a table that the event names.
            var isEmpty = await reader.CountAsync(routed, cancellation) is { } count ? count == 0
                : reader.KeysAsync(routed, cancellation) is { } keys && !await keys.AnyAsync(cancellation);
            await notes.NoteTableAsync(topic, _writers.IdOf(name), isEmpty, cancellation);
        }
        catch (Exception) when (first is null && !cancellation.IsCancellationRequested)
        {
            _noted.Remove((topic.Name, routed)); // The table's name may need a record.
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // A sink needs no right to read.
        {
            context.Log($"the sink cannot see whether the target of {topic.Name.As("topic")} is empty, so it removes "
                + $"no rows there after a restore: {e.Message.As("reason")}");
        }
    }
}
