using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks;

/// <summary>The property with which a sink may change values that its target cannot hold exactly.</summary>
public static class Losses
{
    public const string Property = "conversion.losses.allowed";

    private static readonly OrderedDictionary<string, Loss> Names = new()
    {
        ["rounding"] = Loss.Rounding,
        ["truncation"] = Loss.Truncation,
        ["time-zone"] = Loss.TimeZone,
        ["guess"] = Loss.Guess,
        ["infinity"] = Loss.Infinity,
    };

    internal static ConfigRule Rule { get; } = ConfigRule.Among([.. Names.Keys]);

    extension(ConnectorConfig config)
    {
        public Loss AllowedLosses =>
            config[SinkProperties.AllowedLosses].Aggregate(Loss.None, (all, name) => all | Names[name]);
    }

    /// <summary>How to make the target take a value that it has refused for these losses.</summary>
    internal static string RemedyFor(Loss refused, string change = "change the type in the target") =>
        refused >= Loss.Overflow ? change : $"{change}, or add "
            + $"{string.Join(',', Names.Where(name => refused.HasFlag(name.Value)).Select(name => name.Key))} "
            + $"to {Property},";
}
