using System.Globalization;
using Millrace.Base.Config;
using Millrace.Base.Io;
using Millrace.Broker.Io.Linux;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Io.Disk;

/// <summary>The data directory cannot be used. The message includes the remedy.</summary>
public sealed class DataDirectoryException(string message) : Exception(message)
{
    /// <summary>The system's message if the disk is at fault, and not the settings; otherwise null.</summary>
    internal string? DiskError { get; init; }
}

/// <summary>
/// A directory that holds a node's logs. It is formatted on first use, locked by one process at a time, and marked
/// after a clean shutdown. The files are Kafka's: <c>meta.properties</c>, <c>.lock</c>, <c>.kafka_cleanshutdown</c>.
/// </summary>
internal sealed class DataDirectory : IDisposable
{
    public const string MetaPropertiesName = "meta.properties";

    private const string Lock = ".lock";
    private const string CleanShutdown = ".kafka_cleanshutdown";

    private readonly FileStream _lock;
    private MetaProperties _meta;

    private DataDirectory(string path, FileStream heldLock, MetaProperties meta, bool wasCleanlyShutDown)
    {
        Path = path;
        _lock = heldLock;
        _meta = meta;
        WasCleanlyShutDown = wasCleanlyShutDown;
    }

    public string Path { get; }

    /// <summary>Null until a new cluster member has learnt it.</summary>
    public string? ClusterId => _meta.ClusterId;

    /// <summary>The directory's own id, which replicas that it holds are assigned to (KIP-858).</summary>
    public Uuid DirectoryId => _meta.DirectoryId;

    /// <summary>Whether the previous process shut down cleanly.</summary>
    public bool WasCleanlyShutDown { get; }

    /// <summary>Kafka keeps the id's text as given, also where its last character is not canonical Base64.</summary>
    public static bool IsClusterId(string? text) =>
        text is { Length: 22 } && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    /// <param name="newClusterId">The cluster id for a directory that has none; empty for a random one, and null to
    /// leave it to <see cref="Format"/>.</param>
    /// <exception cref="DataDirectoryException">The directory cannot be created, is locked by another process, or
    /// belongs to another node.</exception>
    public static DataDirectory Open(string path, int nodeId, Randomness randomness, string? newClusterId = "")
    {
        if (File.Exists(path))
            throw new DataDirectoryException($"--data {path} is a file: give the name of a directory.");
        FileStream? held = null;
        try
        {
            Directory.CreateDirectory(path);
            held = Hold(path);
            var meta = ReadOrWriteMeta(path, nodeId, randomness, newClusterId);
            var marker = System.IO.Path.Combine(path, CleanShutdown);
            var wasClean = File.Exists(marker);
            File.Delete(marker);
            StableStorage.FlushDirectory(path);
            return new DataDirectory(path, held, meta, wasClean);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            held?.Dispose();
            throw new DataDirectoryException(
                $"The data directory {path} can't be used: {failure.Message} Give another one with --data.")
            {
                DiskError = failure.Message,
            };
        }
        catch
        {
            held?.Dispose();
            throw;
        }
    }

    /// <summary>Stores the id of the cluster that the node has joined.</summary>
    public void Format(string clusterId)
    {
        if (ClusterId != clusterId)
            WriteMeta(Path, _meta = _meta with { ClusterId = clusterId });
    }

    /// <summary>
    /// Writes the clean shutdown marker, so that the next start skips recovery. Kafka uses the broker epoch to verify
    /// that no other broker has used the directory since.
    /// </summary>
    public void MarkCleanShutdown(long brokerEpoch) =>
        WriteDurably(Path, CleanShutdown, $$"""{"version":0,"brokerEpoch":{{brokerEpoch}}}""");

    /// <summary>Makes a file read-only, given its path in the directory.</summary>
    public void MakeReadOnly(string path)
    {
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(System.IO.Path.Combine(Path, path), UnixFileMode.UserRead);
    }

    /// <summary>Replaces a small file atomically and durably.</summary>
    public void WriteFile(string name, string text) => WriteDurably(Path, name, text);

    /// <summary>Checks that the directory is still there and writable. It needs no file descriptor.</summary>
    /// <exception cref="IOException">It is not.</exception>
    public void Probe()
    {
        if (OperatingSystem.IsLinux())
            Native.CheckWritable(Path);
        if (ClusterId is not null && !IFileCalls.OfThisSystem.Exists(System.IO.Path.Combine(Path, MetaPropertiesName)))
            throw new IOException($"{MetaPropertiesName} is gone, so the disk was unmounted or emptied");
    }

    public void Dispose()
    {
        if (OperatingSystem.IsWindows())
            _lock.Dispose(); // Windows deletes no locked file, and so none that another process has locked since.
        try
        {
            File.Delete(System.IO.Path.Combine(Path, Lock));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The disk has failed. A file that stays behind locks nothing.
        }

        _lock.Dispose();
    }

    private static FileStream Hold(string path)
    {
        try
        {
            return new FileStream(
                System.IO.Path.Combine(path, Lock), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException failure) when (BusyFiles.IsLocked(failure))
        {
            throw new DataDirectoryException(
                $"The data directory {path} is in use by another process. Stop that one, or give another with --data.");
        }
    }

    /// <summary>
    /// Reads meta.properties and adds missing ids: all for a new directory, some for one from Kafka with ZooKeeper or
    /// Kafka before 3.7.
    /// </summary>
    private static MetaProperties ReadOrWriteMeta(string path, int nodeId, Randomness randomness, string? newClusterId)
    {
        var file = System.IO.Path.Combine(path, MetaPropertiesName);
        var properties = File.Exists(file) ? JavaProperties.Parse(SettingsText.Decode(File.ReadAllBytes(file))) : [];
        var version = properties.GetValueOrDefault("version", "1");
        if (version is not ("0" or "1"))
        {
            throw new DataDirectoryException(
                $"{file} has version {version}, but only 0 and 1 are supported: use a newer Millrace.");
        }

        var owner = properties.GetValueOrDefault("node.id") ?? properties.GetValueOrDefault("broker.id");
        if (owner is not null && owner != nodeId.ToString(CultureInfo.InvariantCulture))
        {
            throw new DataDirectoryException(
                $"{file} belongs to node {owner}, and this is node {nodeId}: "
                + $"set node.id={owner}, or give another --data.");
        }

        var clusterId = properties.GetValueOrDefault("cluster.id");
        if (version == "1" && properties.Count > 0 && !IsClusterId(clusterId))
            throw new DataDirectoryException($"{file} has no valid cluster.id: correct that line from a backup.");
        var isComplete = Uuid.TryParse(properties.GetValueOrDefault("directory.id"), out var directoryId)
            && version == "1" && owner is not null;
        if (newClusterId is not null)
            clusterId ??= IsClusterId(newClusterId) ? newClusterId : randomness.NewUuid().ToString();
        var meta = new MetaProperties(clusterId, nodeId, isComplete ? directoryId : randomness.NewUuid());
        if (!isComplete && clusterId is not null)
            WriteMeta(path, meta);
        return meta;
    }

    private static void WriteMeta(string path, MetaProperties meta) => WriteDurably(
        path, MetaPropertiesName,
        $"version=1\ncluster.id={meta.ClusterId}\nnode.id={meta.NodeId}\ndirectory.id={meta.DirectoryId}\n");

    /// <inheritdoc cref="WriteFile"/>
    public static void WriteDurably(string path, string name, string text)
    {
        var temporary = System.IO.Path.Combine(path, name + ".tmp");
        using (var file = File.OpenHandle(temporary, FileMode.Create, FileAccess.Write))
        {
            RandomAccess.Write(file, System.Text.Encoding.UTF8.GetBytes(text), 0);
            StableStorage.Flush(file, temporary);
        }

        BusyFiles.Replace(temporary, System.IO.Path.Combine(path, name));
        StableStorage.FlushDirectory(path);
    }

    private readonly record struct MetaProperties(string? ClusterId, int NodeId, Uuid DirectoryId);
}
