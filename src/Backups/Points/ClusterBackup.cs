using Millrace.Backups.Owning;
using Millrace.Backups.Stored;
using Millrace.Base;
using Millrace.Broker.Io.Disk;
using Millrace.Client.Consuming;
using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Backups.Points;

/// <summary>
/// A broker's part in the backup. Every broker keeps its <see cref="Owning.Ownership"/> alive, keeps compaction below
/// the last complete restore point, and takes a point on request. The active broker with the lowest id also stores the
/// definitions and the periodic points.
/// </summary>
internal sealed class ClusterBackup : IDisposable
{
    private const string LeftOutSubject = "partitions";

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxHeartbeat = TimeSpan.FromSeconds(10);

    /// <summary>How long a requested point is attempted again, which is enough for a failover.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(20);

    private static readonly ExponentialBackoff Backoff = new(FirstMs: 100, MaxMs: 2000);

    private readonly BackupHost _host;
    private readonly BackupStore _store;
    private readonly DefinitionsWriter _definitions;
    private readonly PointWriter _points;
    private readonly BackupRounds _rounds;
    private readonly TimeSpan _interval;
    private volatile RestorePoint _point = RestorePoint.None;
    private volatile bool _isStopping;
    private string? _pointKey;
    private string? _reportedLeftOut;
    private (long At, long Version, BrokersImage? Brokers) _beat;
    private TableCopy? _choices;
    private (long At, long DefinitionEnds, HashSet<string> Choices)? _lastPeriodic;

    /// <param name="store">Must not wait for the ownership, unlike the store of the tiered partitions.</param>
    public ClusterBackup(BackupHost host, BackupStore store)
    {
        (_host, _store) = (host, store);
        _interval = Within(host.Settings[TieringConfigs.UploadIntervalMs], TimeSpan.FromDays(1));
        Ownership = new Ownership(store, host.ClusterId, host.Metadata, host.Fingerprint, host.Log)
        {
            Directory = DataDirectories.MetadataPath(host.Settings),
            Heartbeat = Within(host.Settings[TieringConfigs.TaskIntervalMs], MaxHeartbeat),
            AdmissionTimeout = host.IsSingleNode ? TimeSpan.Zero : MaxHeartbeat,
        };
        _definitions = new DefinitionsWriter(store, Ownership, host);
        _points = new PointWriter(store, Ownership, _definitions, host);
        _rounds = new BackupRounds(Time, host.Log);
        var startedAt = Time.GetUtcNow();
        host.Tiering.RestorePointAge = () => Time.GetUtcNow() - (Ownership.LastRoot?.Point?.Time ?? startedAt);
        host.Tiering.Setup.CleanLimit = (topic, partition) => _point.Find(topic, partition)?.Stable ?? 0;
    }

    public Ownership Ownership { get; }

    private TimeProvider Time => _store.Time;

    private bool IsWriter => !_isStopping
        && _host.Metadata.Image.Brokers.Brokers.Values.FirstOrDefault(it => it.IsActive)?.Id == _host.Metadata.NodeId;

    /// <param name="extendTiering">See <see cref="PointWriter.ExtendTiering"/>.</param>
    public void Start(Func<ClusterImage, Task<bool>>? extendTiering)
    {
        _points.ExtendTiering = extendTiering;
        _rounds.Start("heartbeat", Tick, BeatAsync);
        _rounds.Start("metadata", MinInterval, () => IsWriter ? _definitions.SaveAsync() : Task.CompletedTask);
        _rounds.Start("restore point", MinInterval, () => IsWriter ? SavePointIfDueAsync() : Task.CompletedTask);
    }

    /// <summary>Leaves only the heartbeat and requested points, which then need none of the server's services.
    /// </summary>
    public void StopPeriodicWork() => (_isStopping, _points.ExtendTiering) = (true, null);

    /// <exception cref="IOException">The store is unavailable, or not this cluster's.</exception>
    public async Task<BackupStatus> StatusAsync() =>
        BackupStatus.Of(_store, await Ownership.ReadAsync(), _host, _interval);

    /// <summary>Returns once a complete point has all that was committed before the call.</summary>
    /// <param name="maxWait">How long uploads that make progress are waited for.</param>
    /// <exception cref="IOException">There is no such point. The message has sentences.</exception>
    public async Task SaveNowAsync(TimeSpan maxWait, CancellationToken cancellation)
    {
        HashSet<BackupObject?> seen = [];
        string? leftOut = null;
        long? failingSince = null;
        for (var retry = 0; await BackupRounds.FailureOfAsync(AttemptAsync) is { } reason; retry++)
        {
            failingSince ??= Time.GetTimestamp();
            if (Ownership.IsRefused || Time.GetElapsedTime(failingSince.Value) > RetryTimeout)
                throw new IOException($"Cannot store a restore point: {reason}.");

            // Brokers that stop together would otherwise keep breaking each other's pauses.
            var delayMs = _store.Random.NewUuid().Low % (ulong)Backoff.DelayMs(retry);
            await Task.Delay(TimeSpan.FromMilliseconds(delayMs), Time, cancellation);
        }

        if (leftOut is not null)
            throw new IOException($"{BackupStatus.DescribeLeftOut(leftOut)} {BackupStatus.LeftOutRemedy}");

        async Task AttemptAsync()
        {
            // The first point's successor may have begun before this call, but the one after that has not.
            seen.Add((await Ownership.ReadAsync()).Point);
            if (seen.Count < 3)
                leftOut = (await _points.SaveRequestedAsync(maxWait, cancellation)).PartialPoint?.LeftOut;
        }
    }

    public void Dispose()
    {
        _rounds.Stop();
        _points.Dispose();
        _definitions.Dispose();
        Ownership.Dispose();
    }

    private static TimeSpan Within(long ms, TimeSpan max) =>
        TimeSpan.FromMilliseconds(Math.Clamp(ms, MinInterval.TotalMilliseconds, max.TotalMilliseconds));

    private async Task SavePointIfDueAsync()
    {
        var began = Time.GetTimestamp();
        var tables = _host.DefinitionTables.SelectMany(topic => _host.Metadata.Image.Find(topic)?.PartitionIds ?? []);
        var ends = (await _host.Reader.OffsetsAsync(tables, OffsetSpec.Latest)).Values.Sum();
        var choices = await ChoicesAsync();
        var isCurrent = _lastPeriodic is { } last && last.DefinitionEnds == ends && last.Choices.SetEquals(choices)
            && Time.GetElapsedTime(last.At) < _interval && Ownership.LastRoot?.PartialPoint is null;
        if (isCurrent)
            return;
        await _points.SavePeriodicAsync();
        _lastPeriodic = (began, ends, choices);
    }

    private async Task<HashSet<string>> ChoicesAsync()
    {
        if (_host.Choices is not { } table)
            return [];
        _choices ??= new TableCopy(_host.Reader, table.Topic, Time);
        await _choices.CatchUpAsync(_host.Metadata.Image);
        return [.. _choices.Rows().SelectMany(table.ChoicesIn)];
    }

    /// <summary>Writes a version of the root unless another has appeared since the last beat.</summary>
    private async Task BeatAsync()
    {
        ReportLeftOut(IsWriter ? Ownership.LastRoot?.PartialPoint?.LeftOut : null);
        var brokers = _host.Metadata.Image.Brokers;
        if (brokers == _beat.Brokers && Time.GetElapsedTime(_beat.At) < Ownership.Heartbeat)
            return;
        var root = await Ownership.ChangeAsync(root => root.Version == _beat.Version ? root : null);
        if (root.Point is { LeftOut: null } point && point.Key != _pointKey)
        {
            _point = await _store.ReadAsync<RestorePoint>(point) with { Tables = [] };
            _pointKey = point.Key;
        }

        _beat = (Time.GetTimestamp(), root.Version, brokers);
    }

    private void ReportLeftOut(string? partitions)
    {
        if (partitions == _reportedLeftOut)
            return;
        _reportedLeftOut = partitions;
        if (partitions is null)
        {
            _host.Log.Resolve(BackupRounds.ProblemKind, LeftOutSubject);
            return;
        }

        var text = BackupStatus.DescribeLeftOut(partitions);
        _host.Log.Report(new(BackupRounds.ProblemKind, ProblemSeverity.Warning, text, BackupStatus.LeftOutRemedy)
        {
            Subject = LeftOutSubject,
        });
    }
}
