using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>
/// The faults in which directories return from an earlier time. The copies are taken while the nodes run, and more
/// records are acknowledged afterwards. One disk keeps those, so the ledger allows no loss.
/// </summary>
internal sealed class Restores(ChaosCluster cluster, Workload workload)
{
    public async Task<string> OfOne(Machine victim)
    {
        await ReturnToBackups([victim], (machine, backup) => machine.Restore(backup));
        await victim.Start();
        return "restored";
    }

    public async Task<string> OfAllBut(Machine survivor)
    {
        var restored = cluster.Machines.FindAll(machine => machine != survivor);
        await ReturnToBackups(restored, (machine, backup) => machine.Restore(backup));
        var started = Task.WhenAll(restored.Select(machine => machine.Start()));
        var plan = "";
        await Poll.Until(
            async () => (plan = await Recover(survivor, "-o", "json"))
                .Contains("majority_lost", StringComparison.Ordinal),
            () => plan);
        await Recover(survivor, "--execute");
        await started;
        return "the others were restored, and the quorum was rebuilt";
    }

    public async Task<string> OfMetadata()
    {
        await ReturnToBackups(cluster.Machines, (machine, backup) => machine.RestoreMetadata(backup));
        await Task.WhenAll(cluster.Machines.Select(machine => machine.Start()));
        return "the quorum was rebuilt";
    }

    /// <summary>Leaves the machines down.</summary>
    private async Task ReturnToBackups(List<Machine> machines, Func<Machine, DataBackup, Task> restore)
    {
        List<DataBackup> backups = [];
        try
        {
            foreach (var machine in machines)
            {
                backups.Add(await machine.Backup());
                await workload.Progress();
            }

            await cluster.Settle(); // A freeze may have taken a survivor out of the ISR.
            await Task.WhenAll(machines.Select(machine => machine.Kill()));
            await Task.WhenAll(machines.Zip(backups, restore));
        }
        finally
        {
            backups.ForEach(backup => backup.Dispose());
        }
    }

    private Task<string> Recover(Machine voter, params string[] options) => cluster.Network[Network.Clients].Run("",
    [
        MillraceServer.Program, "cluster", "recover", "--bootstrap", Network.Bootstrap, "--bootstrap-controller",
        $"{Network.Address(voter.Id)}:{Network.ControllerPort}", .. options,
    ]);
}
