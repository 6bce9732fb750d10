using System.CommandLine;
using System.CommandLine.Completions;
using Millrace.Admin;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Connect.Config;

namespace Millrace.Commands.Options;

/// <summary>
/// The options that connect a command to its cluster. Precedence: options, environment variables, the profile, the
/// default address.
/// </summary>
internal static class ClusterOptions
{
    private const string Servers = "bootstrap.servers";
    private const string Registry = "schema.registry.url";
    private const string Local = "127.0.0.1:9092";
    private const string DefaultProfile = "default";

    private static readonly Option<string?> Bootstrap = new("--bootstrap", "-b")
    {
        Description = "Bootstrap servers of the cluster; 127.0.0.1:9092 by default. [$MILLRACE_BOOTSTRAP]",
        HelpName = "HOST:PORT,...",
    };

    /// <summary>For commands that read records.</summary>
    public static readonly Option<string?> SchemaRegistry = new("--schema-registry")
    {
        Description = "The schema registry for Avro, Protobuf and JSON Schema records; the cluster's own by default. "
            + "[$MILLRACE_SCHEMA_REGISTRY_URL]",
        HelpName = "URL",
    };

    private static readonly Option<string?> Profile = new("--profile")
    {
        Description = "Client properties kept as ~/.config/millrace/NAME.properties; "
            + $"'{DefaultProfile}' if it exists. [$MILLRACE_PROFILE]",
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

    /// <param name="command">A command that connects to a cluster.</param>
    /// <param name="withProperties">Whether to add --property too.</param>
    public static void AddTo(Command command, bool withProperties = true)
    {
        foreach (var option in new Option[] { Bootstrap, Profile, ClientConfig })
            command.Options.Add(option);
        if (withProperties)
            command.Options.Add(Properties);
    }

    /// <summary>For commands that take only their login and certificates from the client's properties.</summary>
    public static void AddProfileTo(Command command)
    {
        command.Options.Add(Profile);
        command.Options.Add(ClientConfig);
    }

    /// <exception cref="UsageException">There is no such profile, or a property cannot be used.</exception>
    public static KafkaCluster Connect(ParseResult result) =>
        Given(result).Check(properties => new KafkaCluster(properties.GetValueOrDefault(Servers, Local), properties));

    /// <summary>
    /// Builds a connector's configuration. --bootstrap overrides the connector's bootstrap.servers; if neither is set,
    /// the servers are chosen as for any other command.
    /// </summary>
    /// <exception cref="UsageException">There is no such profile, or a property cannot be used.</exception>
    public static ConnectorConfig Connector(ParseResult result, GivenProperties properties)
    {
        if (result.GetValue(Bootstrap) is { } named)
            properties[Servers] = named;
        var client = Read(result);
        return properties.Check(own => Plugins.All.Validate(ConnectorConfig.WithCluster(client, own)));
    }

    /// <summary>The client properties, which always include <c>bootstrap.servers</c>.</summary>
    /// <exception cref="UsageException">There is no such profile, or a file cannot be read.</exception>
    public static Dictionary<string, string> Read(ParseResult result) =>
        Given(result).Check(properties => new Dictionary<string, string>(properties));

    public static string PathOf(string profile) => Path.Combine(Folder, $"{profile}.properties");

    private static GivenProperties Given(ParseResult result)
    {
        var given = result.GetValue(ClientConfig) is { } file ? Load(file)
            : result.GetValue(Profile) is { } profile ? OfProfile(profile) : null;
        var properties = given ?? FromEnvironment();
        var single = KeyValue.ParseAll("--property", result.GetValue(Properties));
        ClientLogin.Merge(properties, single, Terminal.Variables);
        if (Find(Registry, SchemaRegistry, "MILLRACE_SCHEMA_REGISTRY_URL") is { } registry)
            properties[Registry] = registry;
        properties[Servers] = Find(Servers, Bootstrap, "MILLRACE_BOOTSTRAP") ?? Local;
        return properties;

        string? Find(string property, Option<string?> option, string variable) =>
            result.GetValue(option) ?? single.GetValueOrDefault(property) ?? given?.GetValueOrDefault(property)
            ?? Variable(variable) ?? properties.GetValueOrDefault(property);
    }

    private static GivenProperties FromEnvironment()
    {
        if (Variable("MILLRACE_CLIENT_CONFIG") is { } file)
            return Load(file);
        if (Variable("MILLRACE_PROFILE") is { } profile)
            return OfProfile(profile);
        var defaultPath = PathOf(DefaultProfile);
        return File.Exists(defaultPath) ? Load(defaultPath) : new GivenProperties();
    }

    private static GivenProperties OfProfile(string name) => File.Exists(PathOf(name))
        ? Load(PathOf(name))
        : throw new UsageException($"There is no profile {name}: {PathOf(name)} does not exist."
            + (Profiles().Any() ? $" There are: {string.Join(", ", Profiles())}." : ""));

    private static GivenProperties Load(string path) => new GivenProperties().WithClientFile(path);

    private static IEnumerable<string> Profiles() => !Directory.Exists(Folder) ? []
        : Directory.GetFiles(Folder, "*.properties").Select(path => Path.GetFileNameWithoutExtension(path)).Order();

    private static string? Variable(string name) =>
        Terminal.Variable(name) is { Length: > 0 } value ? value : null;
}
