using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The broker's settings that limit connections.</summary>
internal static class ConnectionConfigs
{
    private const string ListenerPrefix = "listener.name.";

    public static readonly SettingList OfBroker = new();

    public static readonly IntSetting Max = new(OfBroker, "max.connections", int.MaxValue,
        "Maximum number of client connections; further ones wait to be accepted. With the prefix listener.name.NAME. "
        + "it limits one listener.", AtLeast(0));
    public static readonly IntSetting MaxPerIp = new(OfBroker, "max.connections.per.ip", int.MaxValue,
        "Maximum number of connections from one IP address; further ones are closed.", AtLeast(0));
    public static readonly StringSetting Overrides = new(OfBroker, "max.connections.per.ip.overrides", "",
        "Other values of max.connections.per.ip for some addresses or host names: host:100,127.0.0.1:200.",
        new ConfigRule("must be a list of HOST:COUNT", text => ParseOverrides(text) is not null));
    public static readonly IntSetting MaxRate = new(OfBroker, "max.connection.creation.rate", int.MaxValue,
        "Maximum number of connections accepted in a second; further ones wait. With the prefix listener.name.NAME. "
        + "it limits one listener.", AtLeast(0));
    public static readonly LongSetting MaxIdle = new(OfBroker, "connections.max.idle.ms", 600_000,
        "A connection without traffic and without a waiting request is closed after this time; -1 keeps it.");

    public static bool IsDynamic(string name) =>
        name == Max || name == MaxPerIp || name == Overrides || name == MaxRate || ListenerOf(name) is not null;

    /// <summary>The name of a limit for one listener.</summary>
    public static string For(string listener, string limit) => $"{ListenerPrefix}{listener.ToLowerInvariant()}.{limit}";

    /// <summary>The NAME in <c>listener.name.NAME.LIMIT</c>; null for any other setting.</summary>
    public static string? ListenerOf(string name) => name.StartsWith(ListenerPrefix, StringComparison.Ordinal)
        && name[ListenerPrefix.Length..].Split('.', 2) is [var listener, var limit]
        && (limit == Max || limit == MaxRate) ? listener : null;

    /// <summary>The definition of <c>listener.name.NAME.LIMIT</c>; null for any other setting.</summary>
    public static ConfigDefinition? FindOfListener(string name) => ListenerOf(name) is null ? null
        : new(name, ConfigType.Int, null, "The connection limit of one listener.", AtLeast(0));

    /// <summary>Parses a list of HOST:COUNT; null if the text is malformed.</summary>
    public static List<(string Host, int Max)>? ParseOverrides(string text)
    {
        var overrides = new List<(string, int)>();
        foreach (var item in ConfigText.Items(text))
        {
            var colon = item.LastIndexOf(':');
            if (colon <= 0 || !int.TryParse(item.AsSpan(colon + 1), out var max))
                return null;
            overrides.Add((item[..colon].Trim(' ', '[', ']'), max));
        }

        return overrides;
    }
}
