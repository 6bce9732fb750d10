using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>Decides what is polled: the query, or the catalog's tables that pass the filters.</summary>
internal static partial class TableSelection
{
    public const string NoTable = "no_table";

    private const string NoTableRemedy = "correct the name and its case, add its kind to table.types, or GRANT SELECT";

    /// <summary>Returns the tables, and a hint for each entry of table.whitelist that matches none.</summary>
    /// <exception cref="ConnectorException">Two tables have one topic, or none is found although one must be.
    /// </exception>
    public static async Task<(List<PolledTable> Tables, List<Finding> Findings)> ReadAsync(
        SourceSession session, bool mustFindAny, CancellationToken cancellation)
    {
        var (settings, config) = (session.Settings, session.Settings.Config);
        var prefix = config[PollingProperties.TopicPrefix];
        if (settings.Query is { } query)
        {
            // The line breaks end a comment. A suffix in bulk mode continues the user's own statement.
            var suffix = config[PollingProperties.Mode] == "bulk" ? settings.Suffix : "";
            return ([new PolledTable(null, $"({query}\n{suffix}\n) AS polled", prefix)], []);
        }

        var names = Filter(session, await session.TablesAsync(cancellation));
        if (names.GroupBy(name => name.Name).FirstOrDefault(same => same.Count() > 1) is { } twins)
            throw new ConnectorException(
                $"the tables {string.Join(" and ", twins.Select(FullName))} would share the topic {prefix}{twins.Key}",
                "name only one of them in table.whitelist or table.include.list, and poll the other with another "
                + "connector and topic.prefix");
        if (names.Count == 0 && mustFindAny)
            throw new ConnectorException("no table matches the table filters and table.types", NoTableRemedy);
        var unmatched = config[PollingProperties.TableWhitelist].Where(entry =>
            !names.Exists(name => Is(session, entry, name)));
        return (names.ConvertAll(name => new PolledTable(name, session.Dialect.Quote(name), prefix + name.Name)),
        [
            .. unmatched.Select(entry =>
                new Finding(NoTable, $"table.whitelist has {entry}, which is not found", NoTableRemedy)
                {
                    Severity = Severity.Hint,
                }),
        ]);
    }

    private static List<TableName> Filter(SourceSession session, List<TableName> all)
    {
        var (settings, config) = (session.Settings, session.Settings.Config);
        var (whitelist, blacklist) =
            (config[PollingProperties.TableWhitelist], config[PollingProperties.TableBlacklist]);
        var (included, excluded) =
            (Patterns(PollingProperties.TableIncludeList), Patterns(PollingProperties.TableExcludeList));
        var property = settings.IsMySql ? PollingProperties.CatalogPattern : PollingProperties.SchemaPattern;
        var schemas = config[property] is { Length: > 0 } like ? new UserPattern(property, RegexOf(like)) : null;
        return [.. all.Where(IsSearched).Where(IsChosen).OrderBy(FullName, StringComparer.Ordinal)];

        // A table of another MySQL database is polled only if a filter names that database, or the URL none.
        bool IsSearched(TableName name) => schemas?.IsMatch(name.Schema!)
            ?? (!settings.IsMySql || settings.Url.Database.Length == 0
                || name.Schema == settings.Url.Database || included.Count > 0
                || whitelist.Any(entry => entry != name.Name && Is(session, entry, name)));

        bool IsChosen(TableName name) =>
            (whitelist.Count == 0 || whitelist.Any(entry => Is(session, entry, name)))
            && !blacklist.Any(entry => Is(session, entry, name))
            && (included.Count == 0 || included.Exists(pattern => pattern.IsMatch(FullName(name))))
            && !excluded.Exists(pattern => pattern.IsMatch(FullName(name)));

        List<UserPattern> Patterns(ListSetting key) =>
            [.. ConnectorConfig.Split(config.TextOf(key)).Select(expression => new UserPattern(key, expression))];
    }

    private static string FullName(TableName name) => $"{name.Schema}.{name.Name}";

    private static bool Is(SourceSession session, string entry, TableName name) =>
        entry == name.Name || entry == FullName(name) || entry == session.Dialect.Quote(name);

    private static string RegexOf(string like) => LikeToken().Replace(like, token => token.Value switch
    {
        "%" => ".*",
        "_" => ".",
        var literal => Regex.Escape(literal[^1..]),
    });

    [GeneratedRegex(@"\\?.")]
    private static partial Regex LikeToken();
}
