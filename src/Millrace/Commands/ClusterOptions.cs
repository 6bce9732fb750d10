using System.CommandLine;
using System.CommandLine.Completions;
using Millrace.Admin;
using Millrace.Connect.Config;

namespace Millrace.Commands;

/// <summary>
/// How a command reaches its cluster. Options go before environment variables, those before the profile, and that
/// before the default address.
/// </summary>
internal static class ClusterOptions
{
    private const string Servers = "bootstrap.servers";
    private const string Registry = "schema.registry.url";
    private const string OrdinaryProfile = "default";

    private static readonly Option<string?> Bootstrap = new("--bootstrap", "-b")
    {
        Description = "Brokers of the cluster; 127.0.0.1:9092 if nothing else says so. [$MILLRACE_BOOTSTRAP]",
        HelpName = "HOST:PORT,...",
    };

    /// <summary>For commands that read records.</summary>
    public static readonly Option<string?> SchemaRegistry = new("--schema-registry")
    {
        Description = "Where the schemas of Avro, Protobuf and JSON Schema are, to show records as JSON. "
            + "[$MILLRACE_SCHEMA_REGISTRY_URL]",
        HelpName = "URL",
    };

    private static readonly Option<string?> Profile = new("--profile")
    {
        Description = "Client properties kept as ~/.config/millrace/NAME.properties; "
            + $"'{OrdinaryProfile}' if it is there. [$MILLRACE_PROFILE]",
        HelpName = "NAME",
        CompletionSources = { _ => Profiles().Select(name => new CompletionItem(name)) },
    };

    private static readonly Option<string?> ClientConfig = new("--client-config")
    {
        Description = "A file of client properties, as Kafka's tools take it. [$MILLRACE_CLIENT_CONFIG]",
        HelpName = "FILE",
    };

    private static readonly Option<string[]> Properties = new("--property", "-X")
    {
        Description = "A client property, such as security.protocol=SSL. Repeatable.",
        HelpName = "KEY=VALUE",
    };

    private static string Folder { get; } = Path.Combine(
        Environment.GetFolderPath(
            Environment.SpecialFolder.ApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "millrace");

    /// <param name="command">One that asks a cluster.</param>
    /// <param name="withProperties">Single properties too.</param>
    public static void AddTo(Command command, bool withProperties = true)
    {
        foreach (var option in new Option[] { Bootstrap, Profile, ClientConfig })
            command.Options.Add(option);
        if (withProperties)
            command.Options.Add(Properties);
    }

    /// <exception cref="ConfigException">A property can't be used as it is.</exception>
    /// <exception cref="UsageException">There is no such profile.</exception>
    public static KafkaCluster Connect(ParseResult result)
    {
        var properties = Read(result);
        return new KafkaCluster(properties[Servers], properties);
    }

    /// <summary>The properties of a connector. Brokers that an option names go before its own; where nothing names any,
    /// they are those of the other commands.</summary>
    /// <exception cref="ConfigException">Something in it is wrong.</exception>
    /// <exception cref="UsageException">There is no such profile.</exception>
    public static ConnectorConfig Connector(ParseResult result, Dictionary<string, string> properties)
    {
        if (result.GetValue(Bootstrap) is { } named)
            properties[Servers] = named;
        return ConnectorConfig.Of(ConnectorConfig.WithCluster(Read(result), properties));
    }

    /// <summary>What a client of the cluster is set up with, <c>bootstrap.servers</c> always among it.</summary>
    /// <exception cref="ConfigException">A file of properties can't be read.</exception>
    /// <exception cref="UsageException">There is no such profile.</exception>
    public static Dictionary<string, string> Read(ParseResult result)
    {
        var given = result.GetValue(ClientConfig) is { } file ? PropertiesFile.Load(file)
            : result.GetValue(Profile) is { } profile ? OfProfile(profile) : null;
        var properties = given ?? FromEnvironment();
        var single = KeyValue.ParseAll("--property", result.GetValue(Properties));
        foreach (var (key, value) in single)
            properties[key] = value;
        if (Find(Registry, SchemaRegistry, "MILLRACE_SCHEMA_REGISTRY_URL") is { } registry)
            properties[Registry] = registry;
        properties[Servers] = Find(Servers, Bootstrap, "MILLRACE_BOOTSTRAP") ?? "127.0.0.1:9092";
        return properties;

        string? Find(string property, Option<string?> option, string variable) =>
            result.GetValue(option) ?? single.GetValueOrDefault(property) ?? given?.GetValueOrDefault(property)
            ?? Variable(variable) ?? properties.GetValueOrDefault(property);
    }

    private static Dictionary<string, string> FromEnvironment()
    {
        if (Variable("MILLRACE_CLIENT_CONFIG") is { } file)
            return PropertiesFile.Load(file);
        if (Variable("MILLRACE_PROFILE") is { } profile)
            return OfProfile(profile);
        var ordinary = PathOf(OrdinaryProfile);
        return File.Exists(ordinary) ? PropertiesFile.Load(ordinary) : [];
    }

    private static Dictionary<string, string> OfProfile(string name) => File.Exists(PathOf(name))
        ? PropertiesFile.Load(PathOf(name))
        : throw new UsageException($"There is no profile {name}: {PathOf(name)} does not exist."
            + (Profiles().Any() ? $" There are: {string.Join(", ", Profiles())}." : ""));

    private static string PathOf(string profile) => Path.Combine(Folder, $"{profile}.properties");

    private static IEnumerable<string> Profiles() => !Directory.Exists(Folder) ? []
        : Directory.GetFiles(Folder, "*.properties").Select(path => Path.GetFileNameWithoutExtension(path)).Order();

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
