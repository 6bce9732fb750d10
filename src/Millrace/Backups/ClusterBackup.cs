using System.Diagnostics.CodeAnalysis;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Disk;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Tiering;
using Millrace.Protocol.Wire;
using Millrace.Streams.Catalogs;
using Millrace.Web.Sql;

namespace Millrace.Backups;

/// <summary>
/// A broker's part in the backup. Every broker keeps its <see cref="Ownership"/> alive, and keeps compaction below the
/// last restore point. The active broker with the lowest id also runs the <see cref="BackupWriter"/>.
/// </summary>
internal sealed class ClusterBackup : IAsyncDisposable
{
    private const string ProblemKind = "backup_failing";

    /// <summary>A round fails whenever a leader moves at the wrong moment, which is no problem yet.</summary>
    private const int ToleratedFailures = 3;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxHeartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private readonly Node _node;
    private readonly BackupStore _store;
    private readonly Ownership _ownership;
    private readonly RequestRouter _router;
    private readonly BackupWriter _writer;
    private readonly TimeSpan _interval;
    private readonly List<Task> _loops = [];
    private volatile RestorePoint _point = RestorePoint.None;
    private string? _pointKey;
    private (long At, long Version, BrokersImage? Brokers) _beat;

    public ClusterBackup(Node node, BrokerSettings settings, OwnedStore store)
    {
        _node = node;
        _interval = Within(settings[TieringConfigs.UploadIntervalMs], TimeSpan.FromDays(1));
        _store = new BackupStore(new RemoteObjects(store.Unguarded), settings.MasterKeys);
        _ownership = new Ownership(_store, node.ClusterId!, Metadata, DataDirectories.MetadataPath(settings), node.Log)
        {
            Heartbeat = Within(settings[TieringConfigs.TaskIntervalMs], MaxHeartbeat),
            AdmissionTimeout = IsSingleNode ? TimeSpan.Zero : MaxHeartbeat,
        };
        _router = new RequestRouter(
            new ClientSettings($"{node.InProcessAddress}", node.ClientPropertiesOf(null))
            {
                ClientId = "millrace-backup",
            });
        _writer = new BackupWriter(_store, _ownership, _router, Metadata, settings);
        node.Parts.Tiering!.Setup.CleanLimit = CleanLimit;
        store.Use(_ownership);
    }

    private NodeMetadata Metadata => _node.Parts.Metadata;

    private bool IsSingleNode => _node.Quorum is null;

    private bool IsWriter =>
        Metadata.Image.Brokers.Brokers.Values.FirstOrDefault(broker => broker.IsActive)?.Id == Metadata.NodeId;

    public void Start(SqlHosting sql)
    {
        var views = new ViewTiering(sql, _router, _node.Log);
        Repeat("heartbeat", Tick, () => true, BeatAsync);
        Repeat("metadata", MinInterval, () => IsWriter, () => _writer.SaveDefinitionsAsync(_stop.Token));
        Repeat("restore point", _interval, () => IsWriter, () => _writer.SavePointAsync(TierViewsAsync, _stop.Token));

        async Task<bool> TierViewsAsync(ClusterImage image) =>
            _node.HasTopic(CatalogTopic.Name) && await views.ExtendAsync(image, _stop.Token);

        void Repeat(string subject, TimeSpan interval, Func<bool> isDue, Func<Task> round) =>
            _loops.Add(Task.Run(() => RepeatAsync(subject, interval, isDue, round)));
    }

    /// <summary>A single node stores a last point, and says that it has stopped, so that a restore need not wait.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        using var timeout = new CancellationTokenSource(StopTimeout);
        if (await FailureOfAsync(() => FinishAsync(timeout.Token).WaitAsync(timeout.Token)) is { } reason)
            _node.Log($"The backup may lack the latest changes: {reason.As("reason")}");
        _router.Dispose();
        _writer.Dispose();
        _ownership.Dispose();
        _stop.Dispose();
    }

    private static TimeSpan Within(long ms, TimeSpan max) =>
        TimeSpan.FromMilliseconds(Math.Clamp(ms, MinInterval.TotalMilliseconds, max.TotalMilliseconds));

    [SuppressMessage("Design", "CA1031", Justification = "A backup that ended on any failure would end in silence.")]
    private static async Task<string?> FailureOfAsync(Func<Task> work)
    {
        try
        {
            await work();
            return null;
        }
        catch (Exception failure)
        {
            return failure is OperationCanceledException ? "it takes too long" : failure.Message.TrimEnd('.');
        }
    }

    private long CleanLimit(Uuid topic, int partition) => _point.Find(topic, partition)?.Stable ?? 0;

    private async Task FinishAsync(CancellationToken timeout)
    {
        await Task.WhenAll(_loops);
        if (!IsSingleNode)
            return;
        await _writer.SavePointAsync(_ => Task.FromResult(false), timeout);
        await _ownership.ChangeAsync(root => root with { HeartbeatMs = 0 });
    }

    /// <summary>Writes a version of the root unless another has appeared since the last beat.</summary>
    private async Task BeatAsync()
    {
        var brokers = Metadata.Image.Brokers;
        if (brokers == _beat.Brokers && TimeProvider.System.GetElapsedTime(_beat.At) < _ownership.Heartbeat)
            return;
        var root = await _ownership.ChangeAsync(root => root.Version == _beat.Version ? root : null);
        if (root.Point is { } point && point.Key != _pointKey)
        {
            _point = await _store.ReadAsync<RestorePoint>(point) with { Tables = [] };
            _pointKey = point.Key;
        }

        _beat = (TimeProvider.System.GetTimestamp(), root.Version, brokers);
    }

    private async Task RepeatAsync(string subject, TimeSpan interval, Func<bool> isDue, Func<Task> round)
    {
        for (var failures = 0; !_stop.IsCancellationRequested;)
        {
            var runs = isDue();
            var reason = runs ? await FailureOfAsync(round) : null;
            failures = reason is null ? 0 : failures + 1;
            if (reason is null)
                _node.Log.Resolve(ProblemKind, subject);
            else if (failures > ToleratedFailures && !_stop.IsCancellationRequested)
                Report(subject, reason);
            var pause = reason is not null ? Within(failures * 1000L, MaxBackoff) : runs ? interval : MinInterval;
            await Task.Delay(pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Report(string subject, string reason) => _node.Log.Report(new Problem(
        ProblemKind, ProblemSeverity.Warning, $"Cannot store the backup's {subject}: {reason}.",
        "Remove the cause. Until then a restore returns to an older state, and tiered topics are not compacted.")
    {
        Subject = subject,
    });
}
