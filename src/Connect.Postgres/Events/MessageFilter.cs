using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;

namespace Millrace.Connect.Postgres.Events;

/// <summary>Selects the logical messages to capture by their prefixes.</summary>
internal sealed class MessageFilter(ConnectorConfig config)
{
    private readonly IReadOnlyList<UserPattern> _include = config.Regexes(PostgresProperties.MessagePrefixIncludeList);
    private readonly IReadOnlyList<UserPattern> _exclude = config.Regexes(PostgresProperties.MessagePrefixExcludeList);

    public bool Includes(string prefix) => (_include.Count == 0 || _include.Any(e => e.IsMatch(prefix)))
        && !_exclude.Any(e => e.IsMatch(prefix));
}
