using System.Text;
using Millrace.Broker.Partitions;
using Millrace.Core.Log.Cleaner;
using Millrace.Core.Model;
using Millrace.Protocol.Records;
using Millrace.Simulation.Clients;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// Compaction and the scrub run all the time, while the other faults keep replicas away beyond delete.retention.ms.
/// 1. In the end every replica has the live keys, and none has a deleted one.
/// 2. The scrub finds no difference between replicas, because no fault makes valid batches differ.
/// </summary>
internal sealed class LateReplicas
{
    private const int CleanerBackoffMs = 500;

    private readonly World _world;
    private readonly KeyWriter _writer;

    private LateReplicas(World world)
    {
        _world = world;
        _writer = new KeyWriter(world);
        world.Scenario.Settings["log.cleaner.backoff.ms"] = $"{CleanerBackoffMs}";
        world.Scenario.Settings["log.scrub.interval.ms"] = "3000";
    }

    /// <summary>Null for the seeds without this fault. Call it before the nodes start.</summary>
    public static LateReplicas? Of(World world) => world.Seed % 5 == 2 ? new LateReplicas(world) : null;

    public void Start()
    {
        _world.Await(_writer.CreateTopic(), 20_000, "the compacted topic can't be created");
        _ = _writer.Run();
        Observe();
    }

    public void Check()
    {
        foreach (var node in _world.Nodes)
        {
            if (ReplicaOn(node) is not { } replica)
                continue;
            var keys = KeysOf(replica);
            if (_writer.Deleted.Find(keys.Contains) is { } deleted)
                _world.Fail($"a deleted key is back: {deleted} on node {node.Id}");
            if (_writer.Live.FirstOrDefault(key => !keys.Contains(key)) is { } lost)
                _world.Fail($"a committed record is lost: {lost} on node {node.Id}");
            if (replica.Log.RemovedBelow > Offset.Zero)
                _world.Sometimes.Count(Rare.TombstoneRemoved);
        }
    }

    private static Partition? ReplicaOn(SimNode node) =>
        node.Broker!.Topics.Find(KeyWriter.Topic)?.Replica(0) is { IsOpen: true } replica ? replica : null;

    private HashSet<string> KeysOf(Partition replica)
    {
        var batches = _world.Tiering?.ReadAll(replica).Batches ?? [];
        ReplicaChecks.Read(replica, batches);
        HashSet<string> keys = [];
        foreach (var bytes in batches.Values)
        {
            RecordBatch.TryRead(bytes, out var batch);
            var records = batch.Records(batch.RecordBytes);
            while (records.MoveNext())
            {
                var key = Encoding.UTF8.GetString(records.Current.Key);
                if (records.Current.HasValue)
                    keys.Add(key);
                else
                    keys.Remove(key);
            }
        }

        return keys;
    }

    private void Observe()
    {
        foreach (var node in _world.Nodes.Where(it => !it.Broker!.IsDead))
        {
            if (ReplicaOn(node) is not { } replica)
                continue;
            if (replica.Directory!.Scrubbed.Differences > 0)
                _world.Fail($"the scrub of node {node.Id} has found that the replicas differ");
            if (_world.Bug == PlantedBug.CleanerIgnoresReplicas && !replica.IsFullyReplicated)
                node.Broker!.Guard(() => CleanByTimeAlone(replica));
        }

        _world.Time.After(CleanerBackoffMs * 1000, Lane.Nature, Observe);
    }

    /// <summary>The planted bug: a cleaner that neither waits for the other replicas nor tells them.</summary>
    private void CleanByTimeAlone(Partition replica)
    {
        var log = replica.Log;
        var target = LogToClean.Of(log, Offset.None, replica.LastStableOffset, _world.Time.Now);
        if (!target.IsDue)
            return;
        using var cleaning = new Cleaning(target, new OffsetMap(1 << 16), replica.Gate, _world.Time.Now)
        {
            BeforeGaps = below =>
            {
                log.LimitRemovals(Offset.Zero);
                replica.Directory!.Checkpoints.NoteGaps(log, below);
                replica.Directory.Checkpoints.Write();
            },
        };
        while (cleaning.Step() is not null)
        {
        }
    }
}
