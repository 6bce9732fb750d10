using Millrace.Base.Config;
using Millrace.Connect.Config;

namespace Millrace.Configuration;

/// <summary>Loads the file of a server, a connector or a client, in any <see cref="SettingsFormat"/>.</summary>
internal static class SettingsFile
{
    private const string Wrapper = "config.";
    private static readonly string[] ConnectorKeys = ["connector.class", "topic.prefix", "database.hostname"];

    /// <summary>The values of a server's file. JSON is read as the YAML that it is.</summary>
    /// <exception cref="UsageException">The file cannot be read or parsed, or is a connector's.</exception>
    public static List<GivenValue> OfServer(string path, SettingsReport report)
    {
        var text = SettingsText.Decode(Bytes(path));
        var values = SettingsFormats.Of(path, text) == SettingsFormat.Properties
            ? PropertiesSettings.Read(path, text, report)
            : OfYaml(path, text);
        var isConnector = values.Any(value => ConnectorKeys.Contains(Unwrapped(value.Key)))
            && !values.Any(value => value.Key.StartsWith(ServerConnectors.Prefix, StringComparison.Ordinal));
        return !isConnector ? values : throw new UsageException(
            $"{path} has a connector's properties: give it with --connector, or put them below connectors.NAME.");
    }

    /// <summary>The values of a connector's file, flat or as <c>name</c> and <c>config</c>.</summary>
    /// <exception cref="UsageException">The file cannot be read or parsed, or is a server's.</exception>
    public static List<GivenValue> OfConnector(string path, SettingsReport report)
    {
        var values = OfClient(path, report);
        if (values.Any(value => ConnectorKeys.Any(key => value.Key == Wrapper + key)))
            return [.. values.Select(value => value with { Key = Unwrapped(value.Key) })];
        var isServer = values.Any(value =>
            value.Key.StartsWith(ServerConnectors.Prefix, StringComparison.Ordinal)
            || value.Key is "log.dirs" or "listeners");
        return !isServer || values.Any(value => ConnectorKeys.Contains(value.Key)) ? values
            : throw new UsageException($"{path} is a server's file: give the connector's name, and --config {path}.");
    }

    /// <summary>The values of a file of client properties.</summary>
    /// <exception cref="UsageException">The file cannot be read or parsed.</exception>
    public static List<GivenValue> OfClient(string path, SettingsReport report)
    {
        var bytes = Bytes(path);
        var text = SettingsText.Decode(bytes);
        return SettingsFormats.Of(path, text) switch
        {
            SettingsFormat.Json => OfJson(path, bytes, report),
            SettingsFormat.Yaml => OfYaml(path, text),
            _ => OfProperties(path, text, report),
        };
    }

    /// <summary>The values of a .properties file in which quotation marks may be meant, as in a password.</summary>
    public static List<GivenValue> OfProperties(string path, string text, SettingsReport report)
    {
        var values = PropertiesSettings.Read(path, text, report);
        foreach (var value in values.Where(value => value.IsQuoted))
            report.WarnOfQuotes(value);
        return values;
    }

    private static List<GivenValue> OfYaml(string path, string text) =>
    [
        .. new YamlSettings(path, text).Read()
            .Select(line => new GivenValue(line.Key, line.Value, $"{path}:{line.Line}")),
    ];

    private static List<GivenValue> OfJson(string path, byte[] bytes, SettingsReport report)
    {
        var json = AsUsage(() => ConnectorJson.Parse(bytes, path));
        report.Warnings.AddRange(json.Warnings);
        if (json.InitialState is { } state && !state.Equals("RUNNING", StringComparison.OrdinalIgnoreCase))
            report.Warnings.Add($"{path}: initial_state has no effect in a file; the connector starts");
        var values = json.Properties.Where(property => property.Value is not null)
            .Select(property => new GivenValue(property.Key, property.Value!, $"{path}:{json.Lines[property.Key]}"))
            .ToList();
        var inner = values.Find(value => value.Key == "name");
        if (json.Name is { } name && inner is null)
            values.Add(new GivenValue("name", name, path));
        else if (json.Name is not null && inner!.Text != json.Name)
            report.Refuse(inner, $"differs from the name beside \"config\", {json.Name}; remove one of them");
        return values;
    }

    private static string Unwrapped(string key) =>
        key.StartsWith(Wrapper, StringComparison.Ordinal) ? key[Wrapper.Length..] : key;

    private static byte[] Bytes(string path) => AsUsage(() => PropertiesFile.ReadBytes(path));

    private static T AsUsage<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (ConfigException wrong)
        {
            throw new UsageException(wrong.Message);
        }
    }
}
