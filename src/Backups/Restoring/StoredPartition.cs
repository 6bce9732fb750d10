using System.Collections.Concurrent;
using Millrace.Backups.Stored;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol.Records;

namespace Millrace.Backups.Restoring;

/// <summary>
/// Inspects one partition in the store, and changes nothing. A restore keeps its records up to the restore point, and
/// beyond that up to the first batch of a transaction, whose other partitions may not have been uploaded.
/// </summary>
internal sealed class StoredPartition(Backup backup, TopicImage topic, int number)
{
    private const int Concurrency = 8;
    private const int MaxInspections = 5;
    private const int MaxListedDamage = 10;

    private static readonly TimeSpan MaxPointAge = TimeSpan.FromMinutes(30);

    private readonly PointPartition? _point = backup.Point.Find(topic.Id, number);
    private Offset? _firstOpen;

    public TopicImage Topic => topic;

    public int Number => number;

    public RemoteLog Log { get; } = new(backup.Store.Objects, topic.Id, number, backup.Store.Random);

    public RemoteManifest Manifest { get; private set; } = new();

    /// <summary>The offset of the first record that is kept.</summary>
    public Offset Start => Offset.Max(Manifest.StartOffset, new Offset(_point?.Start ?? 0));

    /// <summary>The offset after the last record that is kept.</summary>
    public Offset Cut { get; private set; }

    /// <summary>The cut, or the start of an earlier transaction that the cut aborts.</summary>
    public Offset SetAsideFrom => Offset.Max(Start, Offset.Min(Cut, _firstOpen ?? Cut));

    /// <summary>Whether segments lie beyond the manifest's end, because a later one is lost or was never stored.
    /// </summary>
    public bool HasUnlistedSegments { get; private set; }

    /// <summary>The manifest after the cut; null before it, and in a dry run.</summary>
    public RemoteManifest? Restored { get; set; }

    /// <summary>The offset of the first new record.</summary>
    public long End => (Restored?.EndOffset ?? Cut).Value;

    /// <summary>What is missing or corrupt, as sentences.</summary>
    public List<string> Damage { get; } = [];

    /// <summary>The ranges that the cluster itself could no longer read, as sentences.</summary>
    public List<string> Losses { get; } = [];

    /// <summary>Whether the partition has every record up to the restore point.</summary>
    public bool ReachesPoint => Damage.Count == 0 && (Cut.Value >= _point?.End || IsNewerThanPoint);

    private bool IsNewerThanPoint => backup.Point.Topics.GetValueOrDefault($"{topic.Id}") is not { } then
        || (_point is null && then.Partitions.Length > 0);

    /// <exception cref="IOException">The store or a master key is unavailable.</exception>
    public static async Task<List<StoredPartition>> InspectAsync(Backup backup, IEnumerable<TopicImage> topics)
    {
        var all = topics.SelectMany(topic => topic.Partitions.Select((_, i) => new StoredPartition(backup, topic, i)))
            .ToList();
        await EachAsync(all, partition => partition.InspectAsync());
        return all;
    }

    public static Task EachAsync(List<StoredPartition> partitions, Func<StoredPartition, Task> work)
    {
        var left = new ConcurrentQueue<StoredPartition>(partitions);
        return Task.WhenAll(Enumerable.Range(0, Concurrency).Select(async _ =>
        {
            try
            {
                while (left.TryDequeue(out var partition))
                    await work(partition);
            }
            finally
            {
                left.Clear(); // A failure stops the other workers too.
            }
        }));
    }

    /// <exception cref="IOException">An object is missing or corrupt.</exception>
    public static void RequireIntact(List<StoredPartition> partitions)
    {
        if (partitions.SelectMany(partition => partition.Damage).ToList() is not [_, ..] damage)
            return;
        var more = damage.Count > MaxListedDamage ? $" There are {damage.Count - MaxListedDamage} more." : "";
        throw new IOException($"{string.Join(' ', damage.Take(MaxListedDamage))}{more} {BackupStore.PutBack} "
            + "With --allow-missing, the restore gives these records up.");
    }

    /// <exception cref="IOException">The cut would leave out more than the records of the last minutes.</exception>
    public void RequireRecentPoint()
    {
        if (Cut >= Manifest.EndOffset)
            return;
        var uploadedAt = DateTimeOffset.FromUnixTimeMilliseconds(Manifest.Entries.Last().CreatedMs);
        if (ReachesPoint && uploadedAt - backup.Root.Point?.Time <= MaxPointAge)
            return;
        throw new IOException($"{topic.Name}-{number} has no restore point within {MaxPointAge.TotalMinutes} minutes "
            + $"of its last upload. The transactions in offsets {Cut} to {Manifest.EndOffset + -1} may be incomplete, "
            + "so a restore leaves these offsets out and only sets them aside. Accept that with --allow-missing.");
    }

    /// <summary>A running leader may delete objects after their manifest was read, so damage must show twice.</summary>
    public async Task InspectAsync()
    {
        List<string> before;
        var attempts = 0;
        do
        {
            before = [.. Damage];
            await InspectOnceAsync();
        }
        while (Damage.Count > 0 && !Damage.SequenceEqual(before) && ++attempts < MaxInspections);
    }

    private async Task InspectOnceAsync()
    {
        Damage.Clear();
        Losses.Clear();
        try
        {
            Manifest = await Log.LoadAsync() ?? new RemoteManifest { Topic = topic.Name };
        }
        catch (RemoteDamageException damage)
        {
            throw new IOException($"{topic.Name}-{number}: {damage.Message}. Delete it to use the version before it.");
        }

        RemoteCipher.Open(Manifest.Keys, backup.Store.Keys, backup.Store.Random);
        if (_point is { IsUploaded: true } && Manifest.EndOffset.Value < _point.End)
            Note(new(Manifest.EndOffset, new Offset(_point.End), $"no manifest in {Log.Keys.Manifests} has them"));
        (Cut, _firstOpen) = (Start, null);
        try
        {
            await FindCutAsync();
        }
        catch (RemoteDamageException damage)
        {
            Note(new(damage.From, Manifest.EndOffset, $"they depend on these: {damage.Message}"));
        }

        Log.Forget();
    }

    private async Task FindCutAsync()
    {
        var lengths = await backup.Store.Objects.ListAsync(Log.Keys.Data)
            .ToDictionaryAsync(found => found.Key[Log.Keys.Data.Length..], found => found.Length);
        HasUnlistedSegments = lengths.Keys.Where(RemoteKeys.IsSegment)
            .Any(name => RemoteKeys.ParseName(name)?.BaseOffset >= Manifest.EndOffset);
        var pointEnd = backup.Root.IsSetAside ? Manifest.EndOffset : new Offset(_point?.End ?? 0);
        var stable = new Offset(_point?.Stable ?? pointEnd.Value);
        await foreach (var segment in Log.SegmentsAsync(Manifest, Start))
        {
            var lost = lengths.GetValueOrDefault(segment.Name) != segment.Bytes ? segment.Name
                : !lengths.ContainsKey(segment.IndexName) ? segment.IndexName : null;
            if (lost is not null)
            {
                Note(new(segment.BaseOffset, segment.EndOffset, $"{Log.Keys.Data}{lost} is missing or truncated"));
                continue;
            }

            if (segment.IsLost)
            {
                Losses.Add($"{topic.Name}-{number}: {segment.Loss().Message}. Transactions that wrote them are "
                    + $"incomplete. Consumers can resume at offset {segment.EndOffset}.");
            }

            if (stable < pointEnd && segment.EndOffset > stable && segment.BaseOffset < pointEnd)
                _firstOpen ??= await FirstTransactionalAsync(segment, stable);
            var first = segment.EndOffset > pointEnd ? await FirstTransactionalAsync(segment, pointEnd) : null;
            if (first is null || first > segment.BaseOffset)
                Cut = Offset.Max(Cut, first ?? segment.EndOffset);
            if (first is not null)
                return;
        }
    }

    private async Task<Offset?> FirstTransactionalAsync(RemoteSegment segment, Offset from)
    {
        var index = await Log.IndexAsync(segment);
        if (!PartitionCut.ProducersOf(index).ById.Values.Any(IsTransactional))
            return null;
        if (segment.IsLost)
            return segment.BaseOffset;
        foreach (var chunk in index.Chunks.Where(chunk => chunk.EndOffset > from))
        {
            using var bytes = await Log.ReadAsync(segment, chunk);
            foreach (var batch in RecordBatch.Enumerate(bytes.Span))
            {
                if (batch.IsTransactional && batch.BaseOffset >= from.Value)
                    return new Offset(batch.BaseOffset);
            }
        }

        return null;

        static bool IsTransactional(ProducerState it) => it.HasOpenTransaction || it.CoordinatorEpoch >= 0;
    }

    private void Note(RemoteDamageException damage) => Damage.Add($"{topic.Name}-{number}: {damage.Message}.");
}
