using Millrace.Broker.Io.Linux;

namespace Millrace.Broker.Io.Disk;

/// <summary>A data directory in the file system, with the volume that it is on.</summary>
internal sealed class LogDirectory(string path) : ILogDirectory
{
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
}
