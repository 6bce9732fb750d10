using Millrace.Protocol.Config;

namespace Millrace.Core.Configs;

/// <summary>The settings of the background scrub.</summary>
internal static class ScrubConfigs
{
    public const string IntervalMs = "log.scrub.interval.ms";
    public const string BytesPerSecond = "log.scrub.io.max.bytes.per.second";

    public static readonly ConfigDefinition[] All =
    [
        new(IntervalMs, ConfigType.Long, "604800000",
            "The time from the start of one pass of the scrub to the next. A pass verifies the checksums of all logs "
            + "and compares them with their other replicas. -1 turns the scrub off.", ConfigRule.AtLeast(-1)),
        new(BytesPerSecond, ConfigType.Long, "8388608",
            "What the scrub of one data directory may read per second, including what other replicas read for it.",
            ConfigRule.AtLeast(1024)),
    ];
}
