using Millrace.Broker.Io.Linux;

namespace Millrace.Broker.Io.Disk;

/// <summary>A data directory in the file system, with the volume that it is on.</summary>
internal sealed class LogDirectory(string path) : ILogDirectory
{
    private const string EtcdLogFolder = "__cluster_metadata-0/etcd/data/member/wal";
    private const long EtcdLogFileBytes = 64_000_000;

    public string Path { get; } = System.IO.Path.GetFullPath(path);

    /// <summary>The lock file is created once, and never replaced.</summary>
    public string Fingerprint => Native.IdentityOf($"{Path}/.lock");

    public (long Total, long Usable) Space()
    {
        try
        {
            var volume = new DriveInfo(Path);
            return (volume.TotalSize, volume.AvailableFreeSpace);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return (-1, -1);
        }
    }

    /// <summary>etcd allocates its next log file ahead. It frees that when it stops, and needs it again.</summary>
    public (long Total, long Usable) UnclaimedSpace()
    {
        var lacksSpare = LacksSpareEtcdLog();
        var (total, usable) = Space();
        return (total, lacksSpare ? Math.Max(usable - EtcdLogFileBytes, 0) : usable);
    }

    private bool LacksSpareEtcdLog()
    {
        try
        {
            var folder = new DirectoryInfo(System.IO.Path.Combine(Path, EtcdLogFolder));
            return folder.Exists && !folder.EnumerateFiles("*.tmp").Any(file => file.Length >= EtcdLogFileBytes);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
