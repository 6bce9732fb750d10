using Millrace.Base.Config;

namespace Millrace.Core.Configs;

/// <summary>The settings of the background scrub.</summary>
internal static class ScrubConfigs
{
    public static readonly SettingList All = new();

    public static readonly LongSetting IntervalMs = new(All, "log.scrub.interval.ms", 604_800_000,
        "The time from the start of one pass of the scrub to the next. A pass verifies the checksums of all logs and "
        + "compares them with their other replicas. -1 turns the scrub off.", ConfigRule.AtLeast(-1));
    public static readonly LongSetting BytesPerSecond = new(All, "log.scrub.io.max.bytes.per.second", 8_388_608,
        "What the scrub of one data directory may read per second, including what other replicas read for it.",
        ConfigRule.AtLeast(1024));
}
