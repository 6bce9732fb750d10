using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Commands.Options;
using Millrace.Configuration;
using Millrace.Core.Configs;

namespace Millrace.Commands.Server;

/// <summary>
/// The options that configure a server. Precedence: a setting's own option, <c>--set</c>, the environment, the file.
/// </summary>
internal sealed class ServerOptions
{
    private readonly Option<string?> _config = new("--config", "-c")
    {
        Description = "A file of settings: YAML, or Kafka's server.properties.",
        HelpName = "FILE",
    };

    private readonly Option<string[]> _set = new("--set")
    {
        Description = "Any setting; 'millrace config docs' lists them. Repeatable.",
        HelpName = "key=value",
    };

    private readonly Option<string[]> _connectors = new("--connector")
    {
        Description = "A connector to run, as a .properties, JSON or YAML file of Debezium's properties. Repeatable.",
        HelpName = "FILE",
    };

    private readonly Option<string?> _registry = new("--schema-registry-config")
    {
        Description = "The schema-registry.properties of Confluent's registry. Other settings override it.",
        HelpName = "FILE",
    };

    private readonly NamedSetting[] _named =
    [
        Named("log.dirs", "DIR", "--data", "-d"),
        Named("listeners", "HOST:PORT", "--kafka"),
        Named("http.listeners", "HOST:PORT", "--http"),
        Named("http.host.names", "HOST,HOST", "--http-name"),
        Named(SqlConfigs.Listeners, "HOST:PORT", "--sql"),
        Named(MqttConfigs.Listeners, "HOST:PORT", "--mqtt"),
        Named("schema.registry.url", "URL", "--schema-registry"),
        Named("trace.requests", "true|false", "--trace-requests"),
        Named("logging.level", "LEVEL", "--log-level"),
        Named("logging.format", "FORMAT", "--log-format"),
        Named(Compatibility.Setting, "RELEASE", "--compatibility"),
    ];

    public Option Data => _named[0].Option;

    public Option<string?> Defaults => _named[^1].Option;

    public Option<string?> Config => _config;

    /// <summary>For a command that works on a node's directories, and opens no port.</summary>
    public void AddDirectoriesTo(Command command)
    {
        command.Add(Data);
        AddSettingsTo(command);
    }

    public void AddSettingsTo(Command command)
    {
        command.Add(_config);
        command.Add(_set);
    }

    public void AddTo(Command command)
    {
        foreach (var named in _named)
            command.Add(named.Option);
        command.Add(_config);
        command.Add(_set);
        command.Add(_connectors);
        command.Add(_registry);
    }

    /// <exception cref="UsageException">The settings are invalid; the message lists every problem.</exception>
    public ServerSettings Read(ParseResult result)
    {
        var report = new SettingsReport();
        report.Problems.AddRange(EnvironmentSettings.Refused(Terminal.Variables));
        var settings = ServerSettings.Of(Given(result, report), result.GetValue(_connectors) ?? [], report);
        report.Warnings.AddRange(EnvironmentSettings.Unknown(Terminal.Variables));
        return settings;
    }

    /// <summary>The given values, lowest precedence first.</summary>
    private List<GivenValue> Given(ParseResult result, SettingsReport report)
    {
        var given = new List<GivenValue>();
        if (result.GetValue(_registry) is { } registry)
            given.AddRange(RegistryFile.Read(registry, report));
        if (result.GetValue(_config) is { } path)
            given.AddRange(SettingsFile.OfServer(path, report));
        given.AddRange(EnvironmentSettings.Read(Terminal.Variables));
        foreach (var (key, value) in KeyValue.ParseAll("--set", result.GetValue(_set)))
            given.Add(new GivenValue(key, value, "--set"));
        foreach (var (key, option) in _named)
        {
            if (result.GetResult(option) is { Implicit: false } there)
                given.Add(new GivenValue(key, there.Tokens.Count == 0 ? "true" : there.Tokens[0].Value, option.Name));
        }

        return given;
    }

    private static NamedSetting Named(string key, string value, string name, params string[] aliases)
    {
        var config = BrokerConfigs.Find(key)!;
        return new NamedSetting(key, new Option<string?>(name, aliases)
        {
            Description = $"{config.Documentation} Sets {key}.",
            HelpName = value,
            DefaultValueFactory = _ => config.Default,
            Arity = config.Type == ConfigType.Boolean ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        });
    }

    /// <summary>A setting with its own option. A class, because generics over it need no JIT at startup.</summary>
    private sealed record NamedSetting(string Key, Option<string?> Option);
}
