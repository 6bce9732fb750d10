using Millrace.Base;
using Millrace.Broker.Io.Disk;
using Millrace.Core.Configs;
using Millrace.Core.Log;

namespace Millrace.Restoring;

/// <summary>
/// The file by which a server knows that a restore has stopped its connectors. Those from files have no stored state.
/// </summary>
internal static class RehearsalMarker
{
    public const string Name = "restore-rehearsal";

    public const string Remedy = "Once the former cluster is gone for good, run 'millrace connector resume NAME' for "
        + $"each name in 'millrace connector list', delete the file {Name} in each node's data directory, and restart "
        + "the nodes.";

    public static void Write(IDisk disk) => DiskFiles.WriteAtomically(disk, Name, $"{Remedy}\n");

    /// <summary>Returns whether the node has the marker, and warns if so.</summary>
    public static bool Check(BrokerSettings settings, Action<Notice> log)
    {
        var exists = File.Exists(Path.Combine(DataDirectories.MetadataPath(settings), Name));
        if (exists)
        {
            log($"This node rehearses a restore, so connectors from files start as stopped, and stopped sources do "
                + $"not watch their slots. {Remedy.As("remedy")}");
        }

        return exists;
    }
}
