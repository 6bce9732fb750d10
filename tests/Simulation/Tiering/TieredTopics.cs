using Millrace.Broker.Partitions;
using Millrace.Broker.Tiering;
using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Simulation.Clients;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Tiering;

/// <summary>
/// Makes every topic of a cluster's run a tiered one, with a short local retention. Besides the rules of the
/// <see cref="Bucket"/>:
/// 1. A replica lacks only records that the store has.
/// 2. A quiet partition is uploaded within the stated time, and no orphan stays.
/// 3. In the end a consumer reads every committed record once. After unclean elections it reads every uploaded one.
/// </summary>
internal sealed class TieredTopics
{
    private const int TaskIntervalMs = 1000;
    private const int UploadIntervalMs = 3000;
    private const int StepMs = 100;

    private readonly World _world;
    private readonly Bucket _bucket;
    private readonly SimRemoteStore _store;

    public TieredTopics(World world)
    {
        _world = world;
        _bucket = new Bucket(world) { OnSuperseded = world.Bug == PlantedBug.FormerLeaderSweeps ? SweepAll : null };
        _store = new SimRemoteStore(world, _bucket);
        var settings = world.Scenario.Settings;
        settings["remote.log.storage.system.enable"] = "true";
        settings["remote.log.manager.task.interval.ms"] = $"{TaskIntervalMs}";
        settings["remote.log.upload.interval.ms"] =
            $"{(world.Bug == PlantedBug.OnlyRolledSegmentsAreUploaded ? int.MaxValue : UploadIntervalMs)}";
        settings["remote.log.deleted.retention.ms"] = "0";
        settings["remote.log.cache.bytes"] = $"{16 << 20}";
        settings["follower.fetch.last.tiered.offset.enable"] = world.Chance.Next(3) == 0 ? "true" : "false";
    }

    private IEnumerable<(SimNode Node, Partition Replica)> Replicas => _world.Nodes.Where(it => !it.Broker!.IsDead)
        .SelectMany(node => node.Broker!.Topics.Open, (node, replica) => (node, replica))
        .Where(it => it.replica.Settings.IsTiered && _world.Ledger.Find(it.replica.TopicId)?.MayBeGone != true);

    private IEnumerable<Partition> Leaders => Replicas.Select(it => it.Replica).Where(it => it.IsLeader);

    /// <summary>Chunks and pages are small, so that a run has many.</summary>
    public TieringMachine MachineOf(SimBroker broker) =>
        new(broker.Backup?.StoreOfPartitions ?? _store, new VirtualLoop(_world, broker, Lane.Cleaner))
        {
            ChunkBytes = 4000,
            PageSize = 4,
        };

    public void Configure(CreateTopicsRequest.CreatableTopic topic)
    {
        topic.Configs.Add(new() { Name = "remote.storage.enable", Value = "true" });
        topic.Configs.Add(_world.Chance.Next(3) switch
        {
            0 => new() { Name = "local.retention.bytes", Value = $"{_world.Chance.Next(2) * 500}" },
            _ => new() { Name = "local.retention.ms", Value = $"{_world.Chance.Next(2000)}" },
        });
    }

    public void Start()
    {
        _store.Disturb();
        Observe();
    }

    /// <summary>Follows a broker's log. No fault of the simulator damages an object.</summary>
    public void OnLogged(string text)
    {
        if (text.Contains("because the records before it are in remote storage", StringComparison.Ordinal))
            _world.Sometimes.Count(Rare.FollowerStartedFromStore);
        else if (text.Contains("after its records in remote storage", StringComparison.Ordinal))
            _world.Sometimes.Count(Rare.LeaderStartedFromStore);
        else if (text.EndsWith("(remote_log_damaged)", StringComparison.Ordinal)
            && !text.StartsWith(World.VolatilePrefix, StringComparison.Ordinal))
            _world.Fail($"a false alarm: {text}");
    }

    /// <summary>Call it when the clients have stopped and the cluster is healthy.</summary>
    public void Check()
    {
        _world.Time.Run(UploadIntervalMs + (2 * TaskIntervalMs));
        foreach (var leader in Leaders.ToList())
        {
            var stored = _bucket.Of(leader);
            if ((stored?.End ?? 0) != leader.HighWatermark.Value)
                _world.Fail($"a quiet partition is not uploaded: {leader.Id} has {leader.Remote!.Status}");
            if (stored?.CleanedTo > 0)
                _world.Sometimes.Count(Rare.CompactedInStore);
            if (_world.Ledger.Find(leader.TopicId)?.Partitions.ElementAtOrDefault(leader.Id.Partition) is { } ledger)
            {
                var (start, batches) = ReadAll(leader);
                ledger.Recovered(
                    start, leader.HighWatermark.Value,
                    [.. batches.Values.SelectMany(batch => BatchReader.Read(_world, ledger.Name, batch))]);
            }
            else if (leader.Id.Topic == UncleanElections.Topic)
            {
                CheckUploadedAreKept(leader);
            }
        }
    }

    public string? WhyNotSwept() => Leaders.SelectMany(_bucket.Orphans).FirstOrDefault();

    /// <summary>Reads a partition as a consumer does, and returns its start and its batches by base offset.</summary>
    public (long Start, SortedDictionary<long, byte[]> Batches) ReadAll(Partition replica)
    {
        var read = new HistoryReader(_world).ReadAll(replica.Id);
        _world.Await(read, 120_000, $"no progress: {replica.Id} can't be read from its start");
        return read.IsCompletedSuccessfully ? read.Result : (0, []);
    }

    private void CheckUploadedAreKept(Partition leader)
    {
        var (folder, batches) = (Bucket.FolderOf(leader), ReadAll(leader).Batches);
        foreach (var ((_, offset), crc) in _bucket.Batches.Where(it => it.Key.Folder == folder))
        {
            if (!batches.TryGetValue(offset, out var batch) || RecordBatch.FromHeader(batch).Crc != crc)
                _world.Fail($"an uploaded record is lost: offset {offset} of {leader.Id}");
        }
    }

    private void Observe()
    {
        foreach (var (node, replica) in Replicas)
        {
            var (log, uploaded) = (replica.Log, _bucket.Of(replica)?.End ?? 0);
            if (_world.Bug == PlantedBug.LocalRetentionIgnoresStore)
                node.Broker!.Guard(() => log.Offload(replica.HighWatermark, replica.Gate, _world.Time.Now));
            if (replica.HasRemoteRecords && log.LocalStartOffset.Value > uploaded && !log.IsIncomplete)
            {
                _world.Fail($"records are deleted before they are uploaded: {replica.Id} starts at "
                    + $"{log.LocalStartOffset} on node {node.Id}, and the store ends at {uploaded}");
            }

            if (replica.IsLeader && replica.Id.Topic == UncleanElections.Topic)
                CheckOneHistory(replica);
        }

        _world.Time.After(StepMs * 1000, Lane.Nature, Observe);
    }

    /// <summary>A leader that serves never gives out an offset that the store has from an earlier one.</summary>
    private void CheckOneHistory(Partition leader)
    {
        var isNewest = leader.LeaderEpoch.Value == _world.Leaders.NewestEpoch(leader.TopicId, leader.Id.Partition);
        if (isNewest && _bucket.Of(leader) is { } stored && stored.Epoch <= leader.LeaderEpoch.Value
            && stored.End > leader.Log.LogEndOffset.Value)
            _world.Fail($"an uploaded record is lost: {leader.Id} serves from {leader.Log.LogEndOffset}");
    }

    /// <summary>The planted bug: a former leader deletes whatever its last manifest does not name.</summary>
    private void SweepAll(string manifestKey)
    {
        var keys = RemoteKeys.Parse(manifestKey)!.Value;
        var manifest = RemoteFormat.Decode<RemoteManifest>(_bucket.Memory.Objects[manifestKey])!;
        var log = new RemoteLog(new RemoteObjects(_store), keys.TopicId, keys.Partition, _world.Ids);
        _world.Time.After(UploadIntervalMs * 1000, Lane.Nature, () =>
            _ = log.SweepAsync(manifest with { Version = long.MaxValue }, new Offset(long.MaxValue)));
    }
}
