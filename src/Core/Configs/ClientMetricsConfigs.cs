using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings of a subscription to client metrics (KIP-714).</summary>
internal static class ClientMetricsConfigs
{
    public const int DefaultIntervalMs = 300_000;

    public static readonly SettingList All = new();

    public static readonly IntSetting IntervalMs = new(All, "interval.ms", DefaultIntervalMs,
        "Interval between a client's metric pushes.", Between(100, 3_600_000));
    public static readonly ListSetting Match = new(All, "match", "",
        "Selects clients by patterns for client_id, client_software_name and so on; all must match.");
    public static readonly ListSetting Metrics = new(All, "metrics", "",
        "Prefixes of the metric names to collect; * means all.");

    public static ConfigDefinition? Find(string name) => All.FirstOrDefault(config => config.Name == name);
}
