using Millrace.Connect.Config;

namespace Millrace.Configuration;

/// <summary>The connectors of a server: <c>connectors.NAME.PROPERTY</c> in its settings, and files of their own.
/// </summary>
internal static class ServerConnectors
{
    public const string Prefix = "connectors.";

    /// <summary>Properties that nearly every connector has. They show where a name with dots in it ends.</summary>
    private static readonly string[] Markers =
    [
        ".topic.prefix", ".database.hostname", ".database.dbname", ".database.user", ".database.url",
        ".connector.class",
    ];

    public static List<ConnectorConfig> Read(
        IReadOnlyCollection<GivenValue> settings, IEnumerable<string> files, SettingsReport report)
    {
        var values = settings.Where(value => value.Key.StartsWith(Prefix, StringComparison.Ordinal)).ToList();
        var names = DottedNames(values);
        var given = values.GroupBy(value => NameOf(value.Key[Prefix.Length..], names))
            .Select(connector => OfSettings(connector.Key, [.. connector], settings, report))
            .Concat(files.Select(path => OfFile(path, settings, report)));
        var connectors = given.Select(properties => properties?.TryBuild(Plugins.All.Validate))
            .OfType<ConnectorConfig>().ToList();
        foreach (var twice in connectors.GroupBy(connector => connector.Name).Where(same => same.Count() > 1))
            report.Problems.Add($"Two connectors are named {twice.Key}: give each a name and a slot.name of its own.");
        return connectors;
    }

    private static GivenProperties? OfSettings(
        string name, List<GivenValue> values, IEnumerable<GivenValue> server, SettingsReport report)
    {
        var prefix = $"{Prefix}{name}.";
        if (values.Find(value => value.Key.Length <= prefix.Length) is { } bare)
        {
            report.Problems.Add($"{bare.Origin}: {bare.Key}: must hold properties, as {prefix}topic.prefix");
            return null;
        }

        foreach (var value in values.Where(value => value.IsQuoted))
            report.WarnOfQuotes(value);
        return new GivenProperties([new("name", name)], report) { KeyPrefix = prefix, Host = server }
            .With(values, values[0].Origin);
    }

    private static GivenProperties? OfFile(string path, IEnumerable<GivenValue> server, SettingsReport report)
    {
        try
        {
            return new GivenProperties(report: report) { Host = server }.WithConnectorFile(path);
        }
        catch (UsageException unreadable)
        {
            report.Problems.Add(unreadable.Message);
            return null;
        }
    }

    /// <summary>The names that have dots, the longest first.</summary>
    private static List<string> DottedNames(List<GivenValue> values)
    {
        var markers = (from value in values
                       from marker in Markers
                       where value.Key.EndsWith(marker, StringComparison.Ordinal)
                           && value.Key.Length > Prefix.Length + marker.Length
                       select value.Key[Prefix.Length..^marker.Length]).CountBy(name => name).ToDictionary();
        // One marker below another connector's name is a property of that one, such as transforms.route.topic.prefix.
        return
        [
            .. markers.Keys.Where(name => name.Contains('.') && (markers[name] > 1
                    || !markers.Keys.Any(other => name.StartsWith(other + ".", StringComparison.Ordinal))))
                .OrderByDescending(name => name.Length),
        ];
    }

    private static string NameOf(string key, List<string> dottedNames) =>
        dottedNames.Find(name => key.StartsWith(name + ".", StringComparison.Ordinal)) ?? key.Split('.')[0];
}
