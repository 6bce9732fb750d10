using System.CommandLine;
using System.Security.Cryptography;
using Millrace.Admin.Connectors;
using Millrace.Broker.Io.Disk;
using Millrace.Client;
using Millrace.Commands.Answers;
using Millrace.Commands.Options;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Protocol;
using Millrace.Protocol.Encryption;

namespace Millrace.Commands.Cdc;

/// <summary>Loads the properties of the connector that a command names, from a file or from the cluster.</summary>
internal static class GivenConnector
{
    public const string Description =
        "A connector's .properties or JSON file; or its name, if defined in the console, over REST or in --config.";

    public static Option<string?> ServerFile { get; } = new("--config")
    {
        Description = "The server's configuration file, for a connector that is defined in it or has secrets.",
        HelpName = "FILE",
    };

    /// <exception cref="UsageException">There is no such connector, or its file cannot be read.</exception>
    /// <exception cref="ClusterException">The stored connectors cannot be read from the cluster.</exception>
    public static async Task<GivenProperties> PropertiesAsync(
        ParseResult result, string given, CancellationToken cancelled)
    {
        IEnumerable<GivenValue> server = EnvironmentSettings.Read(Terminal.Variables);
        if (result.GetValue(ServerFile) is { } path)
        {
            var report = new SettingsReport();
            var settings = ServerSettings.Of([.. SettingsFile.OfServer(path, report), .. server], [], report);
            report.PrintWarnings();
            if (settings.Connectors.FirstOrDefault(connector => connector.Name == given) is { } found)
                return new(found.Given);
            server = settings.Given;
        }

        if (File.Exists(given) || given.Contains('/') || SettingsFormats.OfName(given) is not null)
            return new GivenProperties().WithConnectorFile(given);
        var stored = await StoredAsync(result, given, server, cancelled)
            ?? throw new UsageException($"{given} is not a file, nor a connector defined in the console, over REST or "
                + "in --config. Give its properties file, or the server's file with --config.");
        return new(Resolved(stored, server));
    }

    /// <summary>Returns a configuration whose preflight knows the sources that its cluster has stored.</summary>
    public static ConnectorConfig BesideStoredSources(ParseResult result, ConnectorConfig config) =>
        config.Beside(async cancelled =>
        {
            using var cluster = ClusterOptions.Connect(result);
            if (cluster.BootstrapServers != (config.BootstrapServers ?? cluster.BootstrapServers))
                return [];
            try
            {
                return [.. (await new ConnectorConfigs(cluster).ReadAsync(cancelled))
                    .Where(stored => Plugins.All.TypeOf(stored.Value.Properties) == ConnectorType.Source)
                    .Select(stored => new NearbySource(stored.Key, stored.Value.Properties))];
            }
            catch (ClusterException hidden)
                when (hidden.Code is ErrorCode.UnknownTopicOrPartition or ErrorCode.TopicAuthorizationFailed)
            {
                return [];
            }
        });

    /// <summary>Anyone with access to the server can store a connector, so its allow-list holds here too.</summary>
    private static IReadOnlyDictionary<string, string> Resolved(StoredConnector stored, IEnumerable<GivenValue> server)
    {
        var providers = Plugins.Providers(server);
        try
        {
            return providers.Resolve(stored.Properties, stored.IsFromOlderVersion).Config.Given;
        }
        catch (ConfigException wrong) when (wrong.Problems.Any(problem => problem.IsOfProviderSettings))
        {
            throw new UsageException($"{wrong.Message}\nGive this command the server's settings with --config FILE.");
        }
    }

    /// <summary>The keys that a server with these settings has; null if it has none, or they cannot be read.</summary>
    private static MasterKeys? KeysOf(IEnumerable<GivenValue> server)
    {
        try
        {
            var broker = ServerSettings.Of([.. server], [], new SettingsReport()).Broker;
            var file = Path.Combine(DataDirectories.MetadataPath(broker), ServerSecrets.OwnKeyFile);
            var own = File.Exists(file) ? MasterKeySource.Read(file, "") : null;
            var master = MasterKeySource.Read(broker);
            return own is null ? master : master?.With(own) ?? own;
        }
        catch (Exception e) when (e is DataDirectoryException or UsageException)
        {
            return null;
        }
    }

    private static async Task<StoredConnector?> StoredAsync(
        ParseResult result, string name, IEnumerable<GivenValue> server, CancellationToken cancelled)
    {
        using var cluster = ClusterOptions.Connect(result);
        try
        {
            var configs = new ConnectorConfigs(cluster, new StoredSecrets(KeysOf(server), _ => { })) { Only = name };
            return (await configs.ReadAsync(cancelled)).GetValueOrDefault(name);
        }
        catch (IOException locked) when (locked.InnerException is CryptographicException)
        {
            throw new UsageException($"The secrets of connector {name} are encrypted, and this command cannot read the "
                + "server's key. Run it on the server's machine with --config FILE or with MILLRACE_LOG_DIRS set to "
                + "the data directory, or give the connector's properties file.");
        }
        catch (ClusterException none) when (none.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return null;
        }
    }
}
