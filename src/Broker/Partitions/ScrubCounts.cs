using Millrace.Core.Model;

namespace Millrace.Broker.Partitions;

/// <summary>What the scrub of a data directory has done since the start. Written on its cleaner loop.</summary>
internal sealed class ScrubCounts
{
    public long Bytes { get; set; }

    public long DamagedRanges { get; set; }

    /// <summary>The ranges in which a replica here differed from another one.</summary>
    public long Differences { get; set; }

    public long Passes { get; set; }

    /// <summary>When the last complete pass began, also before a restart; zero if there was none.</summary>
    public Instant LastPass { get; set; }
}
