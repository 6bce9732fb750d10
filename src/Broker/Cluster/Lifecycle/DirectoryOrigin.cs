using System.Globalization;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Tells a single node that its data directory is a copy. The original may have given a transactional id further
/// epochs, and a producer that still has one would share it with its successor. So each such id gets a new producer id.
/// The file has one line: the directory's fingerprint, and the first producer id that was given out on it.
/// </summary>
internal static class DirectoryOrigin
{
    private const string FileName = "directory-origin";

    /// <summary>Returns the first producer id since the directory was copied; 0 if it is not known to be a copy.
    /// </summary>
    public static long FirstProducerId(LogDir dir, long nextProducerId)
    {
        var fingerprint = dir.Volume.Fingerprint;
        if (fingerprint.Length == 0)
            return 0;
        var isRecorded = dir.Disk.Exists(FileName);
        if (isRecorded && DiskFiles.ReadLines(dir.Disk, FileName) is [var line]
            && line.Split(' ') is [var recorded, var number] && recorded == fingerprint
            && long.TryParse(number, CultureInfo.InvariantCulture, out var known))
            return known;

        var first = isRecorded ? nextProducerId : 0;
        try
        {
            DiskFiles.WriteAtomically(dir.Disk, FileName, $"{fingerprint} {first}\n");
        }
        catch (DiskFullException)
        {
            // A node must start on a full disk too. The next start finds the copy again.
        }

        return first;
    }
}
