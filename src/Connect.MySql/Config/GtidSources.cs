using Millrace.Connect.Config;

namespace Millrace.Connect.MySql.Config;

/// <summary>The GTID sources that gtid.source.includes and gtid.source.excludes choose. Owned by one task.</summary>
internal sealed class GtidSources(ConnectorConfig config)
{
    private readonly UserPattern[] _included = [.. config.Regexes(MySqlProperties.GtidSourceIncludes)];
    private readonly UserPattern[] _excluded = [.. config.Regexes(MySqlProperties.GtidSourceExcludes)];

    public bool IsFiltered => _included.Length + _excluded.Length > 0;

    /// <param name="source">A server's UUID, with or without a tag, or MariaDB's domain and server ID.</param>
    public bool Includes(string source)
    {
        if (!IsFiltered)
            return true;
        var name = source.Split(':')[0];
        return _included.Length > 0 ? _included.Any(it => it.IsMatch(name)) : !_excluded.Any(it => it.IsMatch(name));
    }
}
