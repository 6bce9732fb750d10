using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Core.Controller;

/// <summary>The values of <see cref="GroupConfigs"/> that apply to one group.</summary>
internal static class EffectiveGroupConfigs
{
    /// <summary>
    /// Returns a group's effective value: its own, clamped to the broker's bounds; else the dynamic value for this
    /// broker or the cluster; else the static value.
    /// </summary>
    public static int Int(IntSetting config, string groupId, BrokerSettings settings, ConfigsImage cluster)
    {
        var own = cluster.Of(ConfigResource.Group, groupId);
        var value = new EffectiveValues(settings, cluster, own)[config];
        if (!own.ContainsKey(config))
            return value;
        var (min, max) = GroupConfigs.Bounds(config, settings);
        return Math.Clamp(value, min ?? value, Math.Max(min ?? value, max ?? value));
    }

    /// <summary>Returns a group's effective value as text.</summary>
    public static string Text(ConfigDefinition config, string groupId, BrokerSettings settings, ConfigsImage cluster) =>
        new EffectiveValues(settings, cluster, cluster.Of(ConfigResource.Group, groupId)).TextOf(config);
}
