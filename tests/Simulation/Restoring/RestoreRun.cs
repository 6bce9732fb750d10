using Millrace.Backups.Points;
using Millrace.Simulation.Clients;
using Millrace.Simulation.Cluster;
using Millrace.Simulation.Ledgers;
using Millrace.Simulation.Tiering;

namespace Millrace.Simulation.Restoring;

/// <summary>
/// A cluster copies records exactly once under faults. Then it is lost, cut off from its bucket or stopped, and is
/// restored on other machines, which are a world of their own.
/// 1. The restored copies are exactly those that the restored position covers.
/// 2. That position is at least the one before each requested point, and before a clean shutdown.
/// 3. A replaced cluster writes nothing, and the restored one takes points.
/// </summary>
internal sealed class RestoreRun(World world)
{
    private const string Input = $"{CopyLedger.Input}-0";
    private const int TimeoutMs = 300_000;

    private readonly ClusterRun _cluster = new(world);
    private long _promised;

    private long Position => Math.Max(0, world.Ledger.SafeOffset(CopyLedger.Group, Input));

    public void Run()
    {
        try
        {
            var next = new World(Seed.Restoring(world.Seed + 1_000_000), print: world.Trace.Line)
            {
                Objects = world.Objects,
            };
            RunSteps(Form, Work, () => Restore(next), CheckFence, () => new RestoreRun(next).Check(world, _promised));
            if (next.Failure is { } failure)
                world.Fail($"after the restore, {failure}");
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(null);
        }
    }

    private void RunSteps(params Action[] steps)
    {
        foreach (var step in steps.TakeWhile(_ => world.Failure is null))
            step();
    }

    private void Form()
    {
        SynchronizationContext.SetSynchronizationContext(new VirtualContext(world));
        _cluster.Form();
    }

    private void Work()
    {
        var feeder = new CopyFeeder(world);
        world.Await(feeder.CreateTopics(), TimeoutMs, "the topics can't be created");
        RequirePoint();
        _ = feeder.Run();
        _ = new Copier(world, 0).Run();
        _ = new Copier(world, 1).Run();

        world.IsQuiet = false;
        var nemesis = new Nemesis(world, _cluster.Members);
        nemesis.Start();
        foreach (var node in world.Nodes)
            node.Broker!.Backup!.Disturb();
        for (var left = world.Scenario.Lives; left > 0; left--)
        {
            world.Time.Run(world.Chance.Next(8000));
            _ = BackupRounds.FailureOfAsync(SaveNowAsync);
        }

        world.Time.Run(world.Chance.Next(3000));
        Action[] endings = [Lose, () => CutOff(true), () => ShutDown(nemesis), () => LoseWhileStuck(nemesis)];
        endings[world.Seed % endings.Length]();
    }

    private void RequirePoint() => world.Await(SaveNowAsync(), TimeoutMs, "a healthy cluster takes no point");

    private async Task SaveNowAsync()
    {
        var position = Position;
        if (world.Nodes[world.Chance.Next(world.Nodes.Count)].Broker!.Backup!.Running is not { } backup)
            return;
        await backup.SaveNowAsync(TimeSpan.FromMinutes(1), CancellationToken.None);
        _promised = Math.Max(_promised, position);
    }

    private void Lose()
    {
        _cluster.Members.IsHeld = _ => true;
        foreach (var node in world.Nodes)
            _cluster.Members.Crash(node, cutsPower: true);
    }

    private void CutOff(bool isCutOff)
    {
        foreach (var node in world.Nodes)
            node.IsCutOffFromBucket = isCutOff;
    }

    private void Heal(Nemesis nemesis)
    {
        nemesis.Stop();
        world.Time.Run(Nemesis.MaxDurationMs);
        _cluster.AwaitHealth("no progress after the faults");
    }

    /// <summary>Only the broker that takes the points still uploads, so they leave out the others' partitions.
    /// </summary>
    private void LoseWhileStuck(Nemesis nemesis)
    {
        Heal(nemesis);
        CutOff(true);
        world.Nodes[0].IsCutOffFromBucket = false;
        world.Time.Run(50_000);
        if (world.Nodes[0].Broker!.Told.Exists(line => line.Contains("point leaves out", StringComparison.Ordinal)))
            world.Sometimes.Count(Rare.PartialPointStored);
        Lose();
    }

    private void ShutDown(Nemesis nemesis)
    {
        Heal(nemesis);
        _cluster.Members.IsHeld = _ => true;
        _promised = Position;

        // With more nodes than replicas, the last ones to stop would lack whole partitions.
        var isOneByOne = world.Nodes.Count == 3 && world.Chance.Next(3) > 0;
        world.Sometimes.Count(isOneByOne ? Rare.StoppedOneByOne : Rare.StoppedTogether);
        foreach (var nodes in world.Nodes.Chunk(isOneByOne ? 1 : world.Nodes.Count))
        {
            var stopped = Task.WhenAll(nodes.Select(node => node.Broker!.Backup!.ShutDownAsync()));
            world.Await(stopped, TimeoutMs, "a shutdown does not end");
        }
    }

    private void Restore(World next)
    {
        using var store = new SimRemoteStore(world, world.BackupBucket!);
        store.Disturb();
        var restored = Task.WhenAll(next.Nodes.Select(node => new SimRestore(world, next, node, store).RunAsync()));
        world.Time.Run(restored, 20_000);
        world.IsQuiet = true;
        world.Await(restored, TimeoutMs, "the restore does not succeed");
    }

    private void CheckFence()
    {
        world.Time.Run(SimRemoteStore.MaxLateMs * 2);
        var before = world.Objects.Objects.Keys.ToHashSet();
        CutOff(false);
        world.Time.Run(5000);
        before.SymmetricExceptWith(world.Objects.Objects.Keys);
        if (before.Count > 0)
            world.Fail($"a replaced cluster has written {before.First()}");
    }

    private void Check(World former, long promised)
    {
        world.Time.Run(former.Time.Microseconds / 1000);
        RunSteps(Form, RequirePoint, () => world.Await(CheckCopyAsync(promised), TimeoutMs, "the copy can't be read"));
    }

    private async Task CheckCopyAsync(long promised)
    {
        var copies = new CopyLedger(world);
        var reader = new CopyReader(world, copies);
        for (var partition = 0; partition < CopyLedger.Partitions; partition++)
        {
            while (!await reader.ReadAll(partition))
                await world.Time.Delay(500);
        }

        long? position;
        var copier = new Copier(world, 0) { IsLedgerComplete = false };
        while ((position = await copier.FetchPosition()) is null)
            await world.Time.Delay(500);
        copies.CheckEnd(position.Value);
        if (position < promised)
            world.Fail($"the position is {position}, and a point has promised {promised}");
    }
}
