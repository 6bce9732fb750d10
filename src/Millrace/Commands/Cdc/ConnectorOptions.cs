using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Commands.Options;
using Millrace.Configuration;
using Millrace.Connect.Config;

namespace Millrace.Commands.Cdc;

/// <summary>
/// One command-line option per connector property, plus options for a file and for arbitrary properties.
/// </summary>
/// <param name="source">The kind of database; null if the properties choose it, so that all options are offered.
/// </param>
internal sealed class ConnectorOptions(CaptureSource? source = null)
{
    private const string Class = "connector.class";

    private readonly List<ConfigDefinition> _properties = [.. (source is null ? CaptureSource.All : [source])
        .SelectMany(kind => kind.Plugin.Properties).DistinctBy(property => property.Name)];

    private readonly Option<string?> _file = new("--properties")
    {
        Description = "A .properties or JSON file of Debezium's properties; command-line options override it.",
        HelpName = "FILE",
    };

    private readonly Option<string[]> _own = new("--property")
    {
        Description = "Any property, including those with user-defined names: transforms.unwrap.type=...",
        HelpName = "KEY=VALUE",
    };

    public void AddTo(Command command)
    {
        command.Options.Add(_file);
        command.Options.Add(_own);
        ClusterOptions.AddTo(command, withProperties: false);
        foreach (var (name, _, _, documentation, _) in _properties)
            command.Options.Add(new Option<string?>("--" + name) { Description = documentation, HelpName = "VALUE" });
    }

    /// <param name="result">The command line; it names the Kafka cluster where the properties do not.</param>
    /// <param name="defaults">Values for properties that neither the command line nor the file sets.</param>
    /// <exception cref="ConfigException">A property is invalid.</exception>
    /// <exception cref="UsageException">There is no such profile.</exception>
    public ConnectorConfig Config(ParseResult result, IReadOnlyDictionary<string, string> defaults)
    {
        var properties = defaults as GivenProperties ?? new GivenProperties(defaults);
        if (result.GetValue(_file) is { } path)
            properties.WithConnectorFile(path);
        foreach (var name in _properties.Select(property => property.Name))
        {
            if (result.GetValue<string?>("--" + name) is { } value)
                properties[name] = value;
        }
        foreach (var pair in result.GetValue(_own) ?? [])
        {
            var (key, value) = pair.Split('=', 2) is [var k, var v] ? (k, v)
                : throw new ConfigException(pair, null, "must look like --property KEY=VALUE");
            properties[key] = value;
        }
        if (source is not null && !properties.TryAdd(Class, source.Class)
            && Plugins.All.Named(properties[Class]) is { } named && !source.Runs(named.Class))
            throw new ConfigException(Class, properties[Class], $"is not a connector for {source.Product}; "
                + (CaptureSource.All.FirstOrDefault(other => other.Runs(named.Class)) is { } right
                    ? $"run it with 'millrace cdc {right.Command}'" : "run it with 'millrace connect'"));
        return ClusterOptions.Connector(result, properties);
    }
}
