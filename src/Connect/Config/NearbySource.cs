using Millrace.Schemas.Changes;

namespace Millrace.Connect.Config;

/// <summary>A source connector that may write a sink's topics.</summary>
/// <param name="Name">The connector's name.</param>
/// <param name="Properties">As they were given. Passwords may be masked.</param>
public sealed record NearbySource(string Name, IReadOnlyDictionary<string, string> Properties)
{
    /// <summary>The topics that it has reported, which transforms may have named.</summary>
    public IReadOnlyCollection<string> Topics { get; init; } = [];

    /// <summary>The settings under which a sink's target can differ from the tables. Sinks use no transaction metadata.
    /// </summary>
    public IEnumerable<ExactSetting> Differences =>
        ExactProfile.Differences(Properties).Where(setting => setting.Property != "provide.transaction.metadata");

    public bool Writes(string topic) => Properties.TryGetValue("topic.prefix", out var prefix)
        && (Topics.Contains(topic) || topic.StartsWith(
            prefix.Trim() + Properties.GetValueOrDefault("topic.delimiter", "."), StringComparison.Ordinal));
}
