using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Machine;

/// <summary>A node's second data directory, across the node's processes.</summary>
internal sealed class SecondDirectory(Uuid id)
{
    public const string Path = "/data2";

    public Uuid Id { get; private set; } = id;

    public SimDisk Disk { get; set; } = new();

    /// <summary>Whether a process that starts now finds it unmounted.</summary>
    public bool IsAbsent { get; set; }

    /// <summary>The node's log.dirs.removed.</summary>
    public List<Uuid> Removed { get; } = [];

    /// <summary>Gives a stopped node an empty disk in place of this one.</summary>
    public void Replace(Uuid newId)
    {
        Removed.Add(Id);
        (Id, Disk) = (newId, new SimDisk());
    }

    /// <summary>Returns this disk of a stopped node to a backup.</summary>
    public void Restore(DirectoryBackup backup)
    {
        Id = backup.Id;
        Disk = backup.Disk.Copy();
    }
}
