using System.Runtime.InteropServices;

namespace Millrace.Broker.Io.Net;

/// <summary>
/// Returns the memory of a crowd of connections to the system once most of them are gone. Otherwise the garbage
/// collector and the C library, from which OpenSSL allocates, would keep it. Owned by the acceptor's loop.
/// </summary>
internal sealed partial class CrowdMemory
{
    private const int MinCrowd = 1000;

    /// <summary>Compacting a larger heap would pause the node noticeably.</summary>
    private const long MaxCompactedBytes = 256 << 20;

    private int _peak;
    private int _previous;

    /// <summary>Call once a second with the number of open connections.</summary>
    public void Observe(int connections)
    {
        var isStillFalling = connections < _previous - (MinCrowd / 10);
        (_peak, _previous) = (Math.Max(_peak, connections), connections);
        if (isStillFalling || _peak - connections < MinCrowd || connections > _peak / 4)
            return;
        _peak = connections;
        if (GC.GetTotalMemory(forceFullCollection: false) <= MaxCompactedBytes)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        try
        {
            if (OperatingSystem.IsLinux())
                _ = malloc_trim(0);
        }
        catch (EntryPointNotFoundException)
        {
            // Only glibc has it.
        }
    }

    [LibraryImport("libc")]
    private static partial int malloc_trim(nint keptBytes);
}
