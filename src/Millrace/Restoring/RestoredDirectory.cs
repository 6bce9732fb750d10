using System.Text.RegularExpressions;
using Millrace.Backups.Restoring;
using Millrace.Backups.Stored;
using Millrace.Broker.Cluster;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Disk;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Core.Log;

namespace Millrace.Restoring;

/// <summary>
/// The data directories of a node that is restored.
/// 1. A directory has the marker for as long as it is incomplete. No server starts on it, and a restore empties it.
/// 2. Nothing is deleted from a directory without the marker, or with an entry that no restore writes.
/// </summary>
internal sealed partial class RestoredDirectory(ServerSettings settings) : IRestoreTarget, IDisposable
{
    private const string Marker = "restore-incomplete";

    private readonly string[] _paths = PathsOf(settings.Broker);
    private readonly List<FileStream> _markers = []; // locked against a second restore

    public int NodeId => Broker.NodeId;

    public ClusterSettings? Cluster => settings.Cluster;

    private BrokerSettings Broker => settings.Broker;

    /// <exception cref="UsageException">A restore has begun in a directory, and has not finished.</exception>
    public static void RefuseIncomplete(BrokerSettings broker)
    {
        if (Array.Find(PathsOf(broker), IsIncomplete) is { } path)
            throw new UsageException($"The restore into {path} has not finished. Run 'millrace restore' again.");
    }

    public void RequireEmpty()
    {
        if (Array.Find(_paths, path => File.Exists(path) || (!IsIncomplete(path) && Entries(path).Any())) is { } used)
        {
            throw new UsageException($"{used} is not an empty directory, and was left unchanged. Give an empty or new "
                + "one with --data, or move its content elsewhere: it may have records that the store lacks.");
        }

        if (_paths.SelectMany(Entries).FirstOrDefault(entry => !IsOfRestore(entry)) is { } foreign)
        {
            throw new UsageException($"{foreign} is not part of the interrupted restore, so nothing was deleted. Move "
                + "it elsewhere, and run the restore again.");
        }
    }

    public void Begin()
    {
        RequireEmpty();
        SecuredStart.CreateDataDirectories(settings);

        // A marker is deleted while it is held. On Unix, only FileShare.None is an exclusive lock.
        var share = OperatingSystem.IsWindows() ? FileShare.Delete : FileShare.None;
        foreach (var path in _paths)
        {
            Directory.CreateDirectory(path);
            _markers.Add(new(Path.Combine(path, Marker), FileMode.OpenOrCreate, FileAccess.Write, share));
            new FileDisk(path).FlushDirectory("");
            foreach (var entry in Entries(path).ToList())
            {
                if (Directory.Exists(entry))
                    Directory.Delete(entry, recursive: true);
                else
                    File.Delete(entry);
            }
        }
    }

    public void Write(RestoredMetadata metadata, Dictionary<string, List<TableRow>> tables)
    {
        using var directories = DataDirectories.Open(Broker[LogDirConfigs.Directories], Broker, metadata.ClusterId);
        List<IDisk> disks = [.. directories.Opened.Select(directory => new FileDisk(directory.Path))];
        var logDisk = disks[directories.IsMetadataApart ? 1 : 0];
        new RestoredFiles(Broker, Cluster, Randomness.Machine).Write(disks, logDisk, metadata, tables);
        disks.ForEach(disk => disk.FlushDirectory(""));
        disks.ForEach(disk => disk.Delete(Marker));
        disks.ForEach(disk => disk.FlushDirectory(""));
    }

    public void Dispose() => _markers.ForEach(marker => marker.Dispose());

    private static string[] PathsOf(BrokerSettings broker) =>
        DataDirectories.AllPaths(broker[LogDirConfigs.Directories], broker);

    private static bool IsIncomplete(string path) => File.Exists(Path.Combine(path, Marker));

    private static bool IsOfRestore(string entry) => Directory.Exists(entry)
        ? PartitionFolder().IsMatch(entry) && Directory.EnumerateFileSystemEntries(entry).All(IsOfRestore)
        : RestoredFile().IsMatch(Path.GetFileName(entry));

    [GeneratedRegex(@"-\d+$")]
    private static partial Regex PartitionFolder();

    [GeneratedRegex(@"^(\d{20}[-.].+|\.lock|(meta|quorum)\.properties|log-dirs\.\w+|encryption\.keys(\.copy)?"
        + @"|encrypted|partition\.metadata|[a-z-]+-checkpoint|quorum-state|next-segment)(\.tmp)?$")]
    private static partial Regex RestoredFile();

    private static IEnumerable<string> Entries(string path) => !Directory.Exists(path) ? []
        : Directory.EnumerateFileSystemEntries(path).Where(it => Path.GetFileName(it) is not (Marker or "lost+found"));
}
