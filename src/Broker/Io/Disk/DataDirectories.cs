using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// Opens the directories of log.dirs and metadata.log.dir together, and holds their locks.
/// 1. A directory that the node has used and that is now empty is absent. It is formatted only once log.dirs.removed
/// names it.
/// 2. An absent or unreadable directory is left out, unless it has the metadata or is the last one.
/// 3. Directories that contradict each other are refused before any of them is changed.
/// 4. A directory that was given up is refused for good, whether or not log.dirs.removed still names it.
/// </summary>
internal sealed class DataDirectories : IDisposable
{
    /// <summary>What a single node loses with its metadata, whose topics it then derives from the folders.</summary>
    public const string MetadataLoss = "all topic settings, ACLs and users, and the records, group offsets and "
        + "transaction state in that directory. A topic that was only there is gone. Another can return with fewer "
        + "partitions, so that its keys map to other partitions.";

    private const string MetadataFolder = "__cluster_metadata-0";

    private readonly List<DataDirectory> _opened = [];
    private readonly List<(Uuid Id, string Path, string Reason)> _absent = [];
    private readonly List<Uuid> _givenUp = []; // at this start or an earlier one

    private DataDirectories()
    {
    }

    public DataDirectory Metadata => _opened[0];

    /// <summary>The open directories, that of the metadata first.</summary>
    public IReadOnlyList<DataDirectory> Opened => _opened;

    /// <summary>The id is zero if it is unknown.</summary>
    public IReadOnlyList<(Uuid Id, string Path, string Reason)> Absent => _absent;

    public IReadOnlyCollection<Uuid> Removed { get; private init; } = [];

    /// <summary>Whether the node has, or has had, more than one directory.</summary>
    public bool AreSeveral { get; private init; }

    /// <summary>Whether the directory with the metadata is not among log.dirs.</summary>
    public bool IsMetadataApart { get; private init; }

    /// <summary>Whether no directory was formatted before.</summary>
    public bool AreNew { get; private set; }

    /// <summary>Whether this start gives up the directory that had the metadata.</summary>
    public bool HasLostMetadata { get; private set; }

    /// <summary>The paths in a value of log.dirs. A single one is not trimmed, as in release 0.1.0.</summary>
    public static string[] Paths(string logDirs) =>
        logDirs.Contains(',') ? [.. ConfigText.Items(logDirs).DistinctBy(Full)] : [logDirs];

    /// <summary>Every directory that the settings name, that of the metadata first.</summary>
    public static string[] AllPaths(string logDirs, BrokerSettings settings) =>
    [
        .. Paths(logDirs).Prepend(MetadataPath(logDirs, settings.Find(LogDirConfigs.Metadata, out _))).DistinctBy(Full),
    ];

    /// <summary>The directory with the metadata, which also has the node's keys, audit log, etcd and SQL state.
    /// </summary>
    public static string MetadataPath(BrokerSettings settings) =>
        AllPaths(settings[LogDirConfigs.Directories], settings)[0];

    /// <summary>Without metadata.log.dir it is the directory that has the metadata log, or else the first.</summary>
    public static string MetadataPath(string logDirs, string? given) =>
        given is { Length: > 0 } ? given
        : Paths(logDirs) is [_, _, ..] several && Array.Find(several, HasMetadata) is { } found ? found
        : Paths(logDirs).FirstOrDefault(logDirs);

    /// <param name="newClusterId">See <see cref="DataDirectory.Open"/>.</param>
    /// <exception cref="DataDirectoryException">The node cannot start on these directories.</exception>
    public static DataDirectories Open(string logDirs, BrokerSettings settings, string? newClusterId)
    {
        var paths = AllPaths(logDirs, settings);
        var listed = paths.Select(DirectoryList.Read).FirstOrDefault(list => list is not null);
        var removed = LogDirConfigs.RemovedIds(settings);
        var directories = new DataDirectories
        {
            Removed = removed,
            AreSeveral = paths.Length > 1 || listed is not null || removed.Count > 0,
            IsMetadataApart = !Paths(logDirs).Select(Full).Contains(Full(paths[0])),
        };
        var nodeId = settings.NodeId;
        try
        {
            if (directories.AreSeveral)
                directories.OpenSeveral([.. paths.Select(Found.At)], listed ?? [], nodeId, newClusterId);
            else
                directories._opened.Add(DataDirectory.Open(paths[0], nodeId, Randomness.Machine, newClusterId));
            return directories;
        }
        catch
        {
            directories.Dispose();
            throw;
        }
    }

    /// <summary>Stores the id of the cluster that the node has joined, in every directory.</summary>
    public void Format(string clusterId)
    {
        _opened.ForEach(directory => directory.Format(clusterId));
        if (!AreSeveral)
            return;
        List<(Uuid Id, string Path)> entries =
        [
            .. _opened.Select(it => (it.DirectoryId, Full(it.Path))),
            .. _absent.Where(it => !it.Id.IsZero).Select(it => (it.Id, it.Path)),
        ];
        _opened.ForEach(directory => DirectoryList.Write(directory, entries, _givenUp));
    }

    public void Dispose() => _opened.ForEach(directory => directory.Dispose());

    private void OpenSeveral(Found[] found, List<(Uuid Id, string Path)> listed, int nodeId, string? newClusterId)
    {
        RefuseGivenUp(found);
        RefuseMixed(found);
        RefuseWithoutMetadata(found, listed, isSingleNode: newClusterId is not null);
        _givenUp.AddRange(found.SelectMany(it => DirectoryList.ReadRemoved(it.Path)).Union(Removed));
        HasLostMetadata = !HasMetadata(found[0].Path) && listed is [var first, ..] && Removed.Contains(first.Id);
        AreNew = listed.Count == 0 && !found.Any(it => it.IsFormatted);
        var clusterId = found.Select(it => it.ClusterId).FirstOrDefault(id => id is not null) ?? newClusterId;
        _opened.Add(DataDirectory.Open(found[0].Path, nodeId, Randomness.Machine, clusterId));
        foreach (var other in found.Skip(1))
        {
            var former = listed.Find(it => it.Path == Full(other.Path)).Id;
            if (Removed.Contains(former) || found.Any(it => it.Id == former))
                former = Uuid.Zero;
            var problem = other.Problem
                ?? (other.IsFormatted || former.IsZero ? TryOpen(other.Path, nodeId)
                : Directory.Exists(other.Path) ? "it has no meta.properties, so its disk is unmounted or was replaced"
                : "it does not exist");
            if (problem is not null)
                _absent.Add((other.Id.IsZero ? former : other.Id, Full(other.Path), problem));
        }

        if (IsMetadataApart && _opened.Count == 1)
        {
            throw new DataDirectoryException("No directory of log.dirs can be used. " + string.Concat(_absent.Select(
                it => $"{it.Path}{(it.Id.IsZero ? "" : $" (id {it.Id})")}: {it.Reason.TrimEnd('.')}. "))
                + "Repair or mount the disks. If their data is gone for good, give their ids in "
                + $"{LogDirConfigs.Removed}.");
        }

        if (Metadata.ClusterId is { } known)
            Format(known);
    }

    /// <summary>Returns why the directory is unusable; null if it is open.</summary>
    private string? TryOpen(string path, int nodeId)
    {
        try
        {
            _opened.Add(DataDirectory.Open(path, nodeId, Randomness.Machine, Metadata.ClusterId));
            return null;
        }
        catch (DataDirectoryException unusable) when (unusable.DiskError is { } error)
        {
            return error;
        }
    }

    private static void RefuseGivenUp(Found[] found)
    {
        var givenUp = found.SelectMany(it => DirectoryList.ReadRemoved(it.Path)).ToHashSet();
        if (found.FirstOrDefault(it => givenUp.Contains(it.Id)) is { } returned)
        {
            throw new DataDirectoryException($"The data directory {returned.Path} ({returned.Id}) was given up with "
                + $"{LogDirConfigs.Removed}, so its data is outdated. Mount the disk that replaced it, or remove it "
                + "from log.dirs. To reuse it as a new disk, move its content elsewhere.");
        }
    }

    private void RefuseMixed(Found[] found)
    {
        foreach (var (index, one) in found.Index())
        {
            if (Removed.Contains(one.Id))
            {
                throw new DataDirectoryException($"{LogDirConfigs.Removed} names the data directory {one.Path} "
                    + $"({one.Id}), which still has its data. Unmount it or remove it from log.dirs; to use it again, "
                    + $"remove its id from {LogDirConfigs.Removed}.");
            }

            foreach (var other in found.Take(index))
            {
                if (!one.Id.IsZero && one.Id == other.Id)
                {
                    throw new DataDirectoryException($"The data directories {other.Path} and {one.Path} have the same "
                        + "directory.id, so one is a copy of the other. Remove one of them from log.dirs.");
                }

                if (one.ClusterId is not null && other.ClusterId is not null && one.ClusterId != other.ClusterId)
                {
                    throw new DataDirectoryException($"The data directory {one.Path} belongs to cluster "
                        + $"{one.ClusterId}, and {other.Path} to cluster {other.ClusterId}. Correct log.dirs.");
                }
            }
        }
    }

    /// <summary>Without its metadata, a node would take the partitions in the other directories for unknown ones.
    /// </summary>
    private void RefuseWithoutMetadata(Found[] found, List<(Uuid Id, string Path)> listed, bool isSingleNode)
    {
        var metadata = found[0];
        if (found.Skip(1).FirstOrDefault(it => HasMetadata(it.Path)) is { } other)
        {
            throw new DataDirectoryException(HasMetadata(metadata.Path)
                ? $"Both {metadata.Path} and {other.Path} have the folder {MetadataFolder}. Move the outdated one out "
                    + "of the data directories."
                : $"The metadata is in {other.Path}, not in {metadata.Path}: "
                    + $"set {LogDirConfigs.Metadata}={other.Path}.");
        }

        if (HasMetadata(metadata.Path))
            return;
        if (listed is [var former, ..] && former.Id != metadata.Id && !Removed.Contains(former.Id))
        {
            throw new DataDirectoryException($"The data directory {former.Path}, which has this node's metadata, is "
                + "missing, empty or unreadable. Mount or repair it. If its data is gone for good, put its backup "
                + $"on a new disk at that path, or set {LogDirConfigs.Removed}={former.Id}."
                + (isSingleNode ? $" A single node then loses {MetadataLoss}" : ""));
        }

        if (listed.Count == 0 && !metadata.IsFormatted && found.FirstOrDefault(it => it.IsFormatted) is { } used)
        {
            throw new DataDirectoryException($"The data directory {used.Path} has been used, but {metadata.Path}, "
                + $"which should have the metadata, is empty. Mount it, or set {LogDirConfigs.Metadata} to the "
                + "directory with the metadata.");
        }
    }

    private static bool HasMetadata(string path) => Directory.Exists(Path.Combine(path, MetadataFolder));

    private static string Full(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    /// <summary>What a directory's meta.properties says, before the directory is locked.</summary>
    /// <param name="Problem">Why the file cannot be read; null if it can, or does not exist.</param>
    private sealed record Found(string Path, bool IsFormatted, Uuid Id, string? ClusterId, string? Problem)
    {
        public static Found At(string path)
        {
            try
            {
                var bytes = File.ReadAllBytes(System.IO.Path.Combine(path, DataDirectory.MetaPropertiesName));
                var meta = JavaProperties.Parse(SettingsText.Decode(bytes));
                var id = Uuid.TryParse(meta.GetValueOrDefault("directory.id"), out var parsed) ? parsed : Uuid.Zero;
                return new Found(path, true, id, meta.GetValueOrDefault("cluster.id"), null);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                var isMissing = failure is FileNotFoundException or DirectoryNotFoundException;
                return new Found(path, false, Uuid.Zero, null, isMissing ? null : failure.Message);
            }
        }
    }
}
