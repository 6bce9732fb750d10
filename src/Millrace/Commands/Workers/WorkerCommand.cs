using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Millrace.Admin;
using Millrace.Admin.Connectors;
using Millrace.Base;
using Millrace.Broker.Io.Disk;
using Millrace.Client.Producing;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Runtime.Cluster;
using Millrace.Core.Configs;
using Millrace.Logging;
using Millrace.Pipelines.Hosting;
using Millrace.Protocol.Encryption;
using Millrace.Web;
using Millrace.Web.Rest;

namespace Millrace.Commands.Workers;

/// <summary>
/// <c>millrace connect worker</c>: connectors and their REST API without a broker, on any Kafka cluster.
/// </summary>
internal static class WorkerCommand
{
    public static Command Create()
    {
        var file = new Argument<string>("worker.properties")
        {
            Description = "The worker's settings, as for Kafka Connect.",
        };
        var connectors = new Argument<string[]>("connector-file")
        {
            Description = "Connectors to run besides those that are created through the REST API.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var worker = new DocumentedCommand(
            "worker", "Run connectors on any Kafka cluster, with Kafka Connect's REST API. Workers with the same "
            + "group.id share them. Prints 'ready ...' once it serves.",
            "millrace connect worker connect-distributed.properties",
            "millrace connect worker worker.properties shop.properties cache.json")
        {
            file, connectors,
        };
        worker.SetAction((result, _) => Failure.RunAsync(
            () => RunAsync(WorkerSettings.Read(result.GetValue(file)!), result.GetValue(connectors) ?? [])));
        return new Command("connect", "Run connectors outside a server.") { worker };
    }

    private static async Task<int> RunAsync(WorkerSettings settings, string[] paths)
    {
        var context = new ConnectorContext
        {
            Hosts = new AllowedHosts(settings[AllowedHosts.Setting]),
            Directories = new AllowedDirectories(settings[AllowedDirectories.Setting]),
            Compatibility = EnvironmentSettings.CommandCompatibility(settings.Compatibility),
            MasterKeys = KeysOf(settings),
        };
        var plugins = new ConnectorPlugins(Plugins.All.Installed) { Defaults = settings.Defaults, Context = context };
        var files = paths
            .Select(path => new GivenProperties { Host = settings.Given }.WithConnectorFile(path))
            .Select(properties => properties.Check(plugins.Validate)).ToList();
        if (files.CountBy(file => file.Name).FirstOrDefault(count => count.Value > 1).Key is { } twice)
            throw new UsageException($"Two connectors are named {twice}: give each a name of its own.");
        var (servers, client) = (settings.BootstrapServers, settings.Defaults.Client);
        var secrets = new StoredSecrets(context.MasterKeys, Log.Line);
        if (settings.Defaults.Warning is { } warning)
            Log.Line(warning);
        using var cluster = new KafkaCluster(servers, client);
        var clusterId = (await cluster.DescribeAsync()).ClusterId;
        using var store = new TopicConnectorStore(servers, client)
        {
            Topic = $"{IConnectors.Topic}-{settings.Group}",
            CreatesOnRead = true,
            Secrets = secrets,
        };
        using var topic = new WorkerTopic(servers, _ => true, client)
        {
            Name = $"{IConnectors.WorkersTopic}-{settings.Group}",
            Secrets = secrets,
        };
        await topic.CreateAsync(CancellationToken.None);
        await store.ReadAsync(CancellationToken.None); // A missing right or key ends the start with its reason.
        using var stop = new StopSignal();
        var providers = new ConfigProviders(settings.Given.Select(value => (value.Key, value.Text)), plugins.Validate);
        var pipelines = new PipelineHost();
        var host = new ConnectorHost(plugins, servers, Log.ConnectorLine) { Pipelines = pipelines };
        await using var connectors = new ClusterConnectors(IdOf(settings.Http), files, host, providers, store, topic);
        pipelines.Connectors = connectors;
        using var port = settings.Port;
        await using var web = await ServeAsync(settings, connectors, clusterId);
        connectors.Start(AddressOf(settings, web.Address));
        await Task.WhenAny(connectors.Joined, stop.Requested);
        Console.WriteLine($"ready http={web.Address}");
        await stop.Requested;
        Log.Line(Notice.Info("stopping"));
        return ExitCode.Success;
    }

    private static MasterKeys? KeysOf(WorkerSettings settings)
    {
        try
        {
            return MasterKeySource.Read(
                settings[EncryptionConfigs.MasterKeyFile], settings[EncryptionConfigs.MasterKey]);
        }
        catch (DataDirectoryException unreadable)
        {
            throw new UsageException(unreadable.Message);
        }
    }

    /// <summary>A worker that starts again at the same address has the same id, and takes its connectors back at once.
    /// </summary>
    private static int IdOf(IPEndPoint http) => Murmur2.PartitionOf(
        Encoding.UTF8.GetBytes(http.Port == 0 ? $"{Guid.NewGuid()}" : $"{Dns.GetHostName()} {http}"), int.MaxValue);

    private static string AddressOf(WorkerSettings settings, IPEndPoint bound) =>
        (settings["rest.advertised.host.name"] is { Length: > 0 } host ? host
            : bound.Address.Equals(IPAddress.Any) ? Dns.GetHostName() : $"{bound.Address}")
        + $":{(settings["rest.advertised.port"] is { Length: > 0 } port ? port : bound.Port)}";

    private static async Task<WorkerServer> ServeAsync(
        WorkerSettings settings, ClusterConnectors connectors, string clusterId)
    {
        if (!IPAddress.IsLoopback(settings.Http.Address) && !settings.Port.RequiresLogin)
            Log.Line($"Anyone who reaches {settings.Http.As("http")} can create connectors: a worker's port has "
                + $"no logins unless they are configured.");
        foreach (var warning in settings.Port.Warnings)
            Log.Line(warning);
        var names = $"{settings["http.host.names"]},{settings["rest.advertised.host.name"]},{Dns.GetHostName()}";
        var info = new WorkerInfo(
            () => clusterId, () => connectors.Joined.IsCompleted ? null : "The worker is starting.");
        try
        {
            return await WorkerServer.StartAsync(
                settings.Port.Open(names, Log.Line), connectors, info with { Loggers = Log.Controls });
        }
        catch (Exception taken) when (taken is IOException or SocketException)
        {
            throw new UsageException(
                $"listeners: {taken.Message.TrimEnd('.')}. Stop what uses the port, or give another address.");
        }
    }
}
