using Millrace.Broker;

namespace Millrace.Shared.Simulated;

/// <summary>Where the logs are said to be, on a volume of a terabyte.</summary>
internal sealed class SimLogDirectory(string path = "/data") : ILogDirectory
{
    private const long Terabyte = 1L << 40;

    /// <summary>The disk whose capacity the volume reports; null for a volume that is always empty.</summary>
    public SimDisk? Disk { get; init; }

    public string Path => path;

    public string Fingerprint { get; init; } = "";

    public (long Total, long Usable) Space() => Disk is { Capacity: < Terabyte } limited
        ? (limited.Capacity, Math.Max(limited.Capacity - limited.Used, 0))
        : (Terabyte, Terabyte);
}
