using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Model;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>The periodic tasks of each data directory, on that directory's loops. Owned by the node.</summary>
internal sealed class LogDirTasks : IDisposable
{
    private const long SingleNodeReserve = 64 << 20;

    /// <summary>The half that no log takes holds two more log files of etcd, and a copy of its database.</summary>
    private const long ClusterReserve = 512 << 20;

    private readonly LocalReplicas _topics;
    private readonly BrokerSettings _settings;
    private readonly Action<Notice> _log;
    private readonly OrderedDictionary<LogDir, CheckpointTask> _checkpoints = [];
    private readonly List<CleanerTask> _cleaners = [];
    private Func<LogDir, IReplicaComparison>? _newComparison;

    /// <param name="online">The directories that are online at the start.</param>
    /// <param name="metadataFlushed">Returns the recovery point of the metadata log.</param>
    public LogDirTasks(
        IEnumerable<LogDir> online, LocalReplicas topics, Func<Offset> metadataFlushed, BrokerSettings settings,
        Action<Notice> log)
    {
        (_topics, _settings, _log) = (topics, settings, log);
        foreach (var dir in online)
        {
            _checkpoints[dir] = new CheckpointTask(
                topics, dir.HasMetadata ? metadataFlushed : () => Offset.None, dir.Checkpoints, dir.Maintenance, log)
            {
                Directory = dir,
            };
        }

        Reserve(SingleNodeReserve);
    }

    /// <summary>Makes these the tasks of a cluster member. Call it before any log is opened.</summary>
    public void ServeCluster(Func<LogDir, IReplicaComparison> newComparison)
    {
        _newComparison = newComparison;
        Reserve(ClusterReserve);
    }

    public void Start()
    {
        foreach (var (dir, checkpoints) in _checkpoints)
        {
            var retention = new RetentionTask(_topics, dir.Maintenance, _settings, _log) { Directory = dir };
            new OpeningTask(_topics, dir, _log).Start(() =>
            {
                retention.Start();
                new DiskSpaceTask(dir, retention, _log).Start();
                var scrub = new ScrubTask(_topics, dir, _settings, _newComparison?.Invoke(dir), _log);
                new DamageTask(_topics, dir, scrub, _log).Start();
                scrub.Start();
            });
            checkpoints.Save();
            checkpoints.Start();
            _cleaners.Add(new CleanerTask(_topics, dir.Cleaner, _settings, dir.Checkpoints, _log) { Directory = dir });
            _cleaners[^1].Start();
        }
    }

    /// <summary>Checkpoints every open log, at shutdown.</summary>
    public void Save()
    {
        foreach (var checkpoints in _checkpoints.Values)
            checkpoints.Save();
    }

    /// <summary>
    /// Makes the log start offsets in these replicas' directories durable. Then calls back, on any thread, with the
    /// directories in which that failed. Thread-safe.
    /// </summary>
    public void Save(IEnumerable<Partition> replicas, Action<IReadOnlySet<LogDir>> then)
    {
        List<LogDir> directories = [.. replicas.Select(replica => replica.Directory!).Distinct()];
        HashSet<LogDir> failed = [];
        var left = directories.Count;
        if (left == 0)
            then(failed);
        foreach (var dir in directories)
        {
            _checkpoints[dir].Save(failure =>
            {
                lock (failed)
                {
                    if (failure is not null)
                        failed.Add(dir);
                }

                if (Interlocked.Decrement(ref left) == 0)
                    then(failed);
            });
        }
    }

    /// <summary>Aborts running compactions. Call it after the cleaners' loops have stopped.</summary>
    public void Dispose() => _cleaners.ForEach(cleaner => cleaner.Dispose());

    /// <summary>Every directory has the reserve, since any of them may share its volume with the metadata.</summary>
    private void Reserve(long defaultBytes)
    {
        var given = _settings[LogDirConfigs.Reserved];
        foreach (var dir in _checkpoints.Keys)
            dir.Space.Reserve(given < 0 ? defaultBytes : given, shrinksOnSmallVolumes: given < 0);
    }
}
