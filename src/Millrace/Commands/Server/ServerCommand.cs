using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Hosting.Systemd;
using Millrace.Admin.Connectors;
using Millrace.Backups.Owning;
using Millrace.Base;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Etcd;
using Millrace.Broker.Etcd.Tunnels;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Disk;
using Millrace.Broker.Io.Net;
using Millrace.Broker.Io.Tls;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Runtime.Cluster;
using Millrace.Core.Configs;
using Millrace.Logging;
using Millrace.Logins;
using Millrace.Mqtt;
using Millrace.Restoring;
using Millrace.Tiering;
using Millrace.Web;
using Millrace.Web.Metrics;
using Millrace.Web.Sql;
using Millrace.Web.Subjects;
using Millrace.Web.Ui;

namespace Millrace.Commands.Server;

/// <summary><c>millrace server</c>: the broker, the HTTP port and the connectors in one process.</summary>
internal static class ServerCommand
{
    public static Command Create()
    {
        var options = new ServerOptions();
        var command = new DocumentedCommand(
            "server", "Run a broker, with its connectors. Prints 'ready ...' once it serves.",
            "millrace server --data ./data", "millrace server --config millrace.yaml",
            "millrace server --connector shop.properties --set num.partitions=3");
        options.AddTo(command);
        command.SetAction(result => Run(() => options.Read(result)));
        return command;
    }

    /// <summary>Runs a server until it is stopped or the work ends, and returns the exit code.</summary>
    public static int Run(Func<ServerSettings> read, Func<EmbeddedServer, Task<int>>? work = null)
    {
        try
        {
            var settings = read();
            Log.IsJson = settings.Broker[BrokerConfigs.LoggingFormat] == "json";
            Log.Level = Enum.Parse<NoticeLevel>(settings.Broker[BrokerConfigs.LoggingLevel], ignoreCase: true);
            foreach (var notice in settings.Notices)
                Log.Line(notice);
            return Rejoining.Run(() => Serve(settings, work));
        }
        catch (Exception wrong)
            when (wrong is UsageException or DataDirectoryException or ConfigException or InvalidConfigException)
        {
            return Failure.Usage(wrong.Message);
        }
    }

    /// <summary>Runs a server on free loopback ports for as long as a command's work takes.</summary>
    /// <exception cref="UsageException">The directory or a setting in the environment cannot be used.</exception>
    public static int Embed(string data, IReadOnlyList<string> secretFiles, Func<EmbeddedServer, Task<int>> work)
    {
        var (options, command) = (new ServerOptions(), new Command("server"));
        options.AddTo(command);
        try
        {
            const string AllowedPaths = $"{ConfigProviders.Setting}.file.param.allowed.paths";
            string[] given = ["--data", data, "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0"];
            var settings = options.Read(command.Parse(given));
            if (settings.SqlPort is { IsDefault: true })
            {
                given = [.. given, "--sql", "off"];
                settings = options.Read(command.Parse(given));
            }

            var paths = settings.Given.Where(it => it.Key == AllowedPaths).Select(it => it.Text).Concat(secretFiles);
            if (secretFiles.Count > 0)
                settings =
                    options.Read(command.Parse([.. given, "--set", $"{AllowedPaths}={string.Join(',', paths)}"]));
            return Serve(settings, work);
        }
        catch (Exception wrong) when (wrong is DataDirectoryException or InvalidConfigException)
        {
            throw new UsageException(wrong.Message);
        }
    }

    /// <summary>Starts the broker first, so that it serves before any HTTP or connector code is loaded.</summary>
    [SuppressMessage("Reliability", "CA2025", Justification = "GetResult waits for the task.")]
    private static int Serve(ServerSettings settings, Func<EmbeddedServer, Task<int>>? work)
    {
        var (listeners, data) = (settings.Listeners, settings.Broker[LogDirConfigs.Directories]);
        using var stop = new StopSignal();
        RestoredDirectory.RefuseIncomplete(settings.Broker);
        SecuredStart.CreateDataDirectories(settings);
        var validation = new SchemaValidation();
        using var remoteStore = settings.Remote is { } location ? ServerStore.Open(location, Log.Line) : null;
        var member = remoteStore is null ? settings.Cluster : StoreGuards.Guard(settings, remoteStore, stop.Token);
        Node? node = null;
        try
        {
            using var starting = new StartingServer(settings.Http,
                () => settings.HttpPort.TlsListener is { } name
                    ? TlsIdentity.Load(settings.Broker, name, _ => { }) : null,
                () => node?.NotReady);
            var logins = new LoginParts(settings.Broker, bearer => new JwtValidator(bearer, Log.Line), Log.Line);
            node = Node.Start(
                data, listeners, settings.Broker,
                member is null ? null : (tls, log) => StartMember(member, settings.Broker, tls, logins, log),
                Log.Line, settings.Broker[BrokerConfigs.TraceRequests] ? Log.Write : null, logins,
                new(validation.NewValidator), remoteStore);
            if (!node.Ready.IsCompleted)
                Task.WaitAny(node.Ready, node.Left, stop.Requested);
        }
        catch (SocketException taken)
        {
            var listener = (taken as ListenerException)?.Listener ?? listeners[0];
            var where = listeners.Count == 1 && settings.Cluster is null
                ? "--kafka "
                : $"listeners: {listener.Name}://";
            return Failure.Usage(where + listener.Address + (taken.SocketErrorCode == SocketError.AddressNotAvailable
                ? ": this machine has no such address. Give one of its own, or 0.0.0.0 for all."
                : $": {taken.Message}. Stop what uses the port, or give another address."));
        }
        catch (IOException unreadable)
        {
            Console.Error.WriteLine($"{data}: {unreadable.Message}");
            return ExitCode.Failure;
        }

        using (node)
        {
            if (remoteStore is null && node.Ready.IsCompleted && settings.Broker.Compatibility.RefusesStartWithoutStore)
                StoreGuards.RefuseTieredTopics(node);
            return node.Ready.IsCompleted
                ? ServeAsync(node, settings, validation, remoteStore, stop, work).GetAwaiter().GetResult()
                : Outcome(node);
        }
    }

    /// <summary>Not inlined, so that a single node loads no etcd client.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static MemberProcess StartMember(
        ClusterSettings cluster, BrokerSettings settings, NodeTls tls, LoginParts logins, Action<Notice> log)
    {
        try
        {
            var data = DataDirectories.MetadataPath(settings);
            var store = EtcdStore.Start(cluster, data, log, tls, logins.TunnelsOf(cluster));
            var listener = cluster.ControllerListener is { } address
                ? new BrokerListener(cluster.ControllerListenerName, address)
                {
                    Protocol = cluster.ControllerProtocol,
                    Divert = store.Accept,
                }
                : null;
            return new MemberProcess(cluster, store, listener, settings, log);
        }
        catch (RefusedNodeException refusal)
        {
            throw new UsageException(refusal.Message);
        }
    }

    /// <summary>Reports why a node has left its cluster, unless it was asked to stop.</summary>
    private static int Outcome(Node node)
    {
        if (!node.Left.IsCompleted || node.Left.Result is not { } failure)
            return ExitCode.Success;
        if (failure == Restarts.ToRejoin)
            return Rejoining.Again;
        Log.Line(Notice.Error($"Cannot run in the cluster: {failure.As("reason")}"));
        return ExitCode.Failure;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<int> ServeAsync(Node node, ServerSettings settings, SchemaValidation validation,
        OwnedStore? remoteStore, StopSignal stop, Func<EmbeddedServer, Task<int>>? work)
    {
        using var backup = remoteStore is null || settings.Cluster is { IsBroker: false } ? null
            : new ServerBackup(node, settings.Broker, remoteStore, settings.Remote!.Place);
        var code = await RunServicesAsync(node, settings, validation, backup, stop, work);
        if (backup is null || node.Left.IsCompleted)
            return code;
        return await backup.BeginShutdown().FinishAsync() || code != ExitCode.Success ? code : ExitCode.Failure;
    }

    [SuppressMessage("Reliability", "CA2025", Justification = "The next start repeats an interrupted ShareAsync.")]
    private static async Task<int> RunServicesAsync(Node node, ServerSettings settings, SchemaValidation validation,
        ServerBackup? backup, StopSignal stop, Func<EmbeddedServer, Task<int>>? work)
    {
        using var registry = new RegistryHost(node, settings.HttpPort, settings.Registry, Log.Line);
        validation.Use(registry);
        var refills = new Refills(node);
        var site = new ServerSite(node);
        var plugins = Plugins.Of(node, ContextOf(node, settings.Broker, registry, refills, backup, site));
        var login = node.ClientPropertiesOf(null);
        var pipelines = Plugins.PipelinesOf(node);
        var host = new ConnectorHost(plugins, $"{node.InProcessAddress}", Log.ConnectorLine)
        {
            NodeLog = node.Log,
            Pipelines = pipelines,
        };
        var (files, providers) = (settings.Connectors, Plugins.Providers(settings.Given, plugins));
        var secrets = new ServerSecrets(
            DataDirectories.MetadataPath(settings.Broker), settings.Broker.MasterKeys, node.Quorum);
        using var store = new TopicConnectorStore(host.BootstrapServers, login)
        {
            CreatesOnRead = settings.Cluster != null,
            Secrets = secrets.Stored,
        };
        using var workers = new WorkerTopic(host.BootstrapServers, node.HasTopic, login) { Secrets = secrets.Stored };
        await using var shared = settings.Cluster is { } cluster
            ? new ClusterConnectors(cluster.NodeId, files, host, providers, store, workers)
            : null;
        await using var own = shared is null ? new Connectors(files, host, providers, store) : null;
        var connectors = pipelines.Connectors = (IConnectors?)shared ?? own!;
        await using var sql = new SqlHosting(
            node, settings.HttpPort, connectors, SqlOf(settings) with { Providers = providers }, Log.Line);
        refills.Writers = (connectors, sql);
        await using var watched = site.Start(connectors, store, sql);
        var web = await StartWebAsync(node, settings, connectors, registry, sql, backup);
        await using (web)
        await using (var sqlPort = settings.SqlPort is null ? null : OpenSqlPort(node, settings, sql))
        await using (settings.MqttPort is null ? null : OpenMqttPort(node, settings))
        using (Environment.GetEnvironmentVariable(OtlpExport.Endpoint) is null ? null : Export(node, connectors, sql))
        {
            own?.Start(hasStored: node.HasTopic(IConnectors.Topic));
            shared?.Start();
            sql.Start();
            backup?.Start(sql);
            _ = secrets.ShareAsync(store, stop.Requested);
            LogStart(node, settings);
            if (work is not null)
            {
                await (own?.HasReadStore ?? Task.CompletedTask);
                var code = await work(new EmbeddedServer($"{node.Address}", $"{web.Address}",
                    sqlPort?.Address.ToString(), connectors, node.Left, stop.Token));
                backup?.BeginShutdown();
                return code == ExitCode.Success ? Outcome(node) : code;
            }
            Console.WriteLine($"ready kafka={node.Address} http={web.Address}");
            var systemd = new SystemdNotifier(); // does nothing unless systemd started the process
            systemd.Notify(ServiceState.Ready);
            await Task.WhenAny(stop.Requested, node.Left);
            systemd.Notify(ServiceState.Stopping);
            Log.Line(Notice.Info("stopping"));
            backup?.BeginShutdown();
        }

        return Outcome(node);
    }

    private static void LogStart(Node node, ServerSettings settings)
    {
        var data = settings.Broker[LogDirConfigs.Directories];
        Log.Line(Notice.Info($"serving {data.As("data")}; connectors from files: "
            + $"{settings.Connectors.Count.As("settings_connectors_count")}"));
        if (settings.Broker.IsPortable)
            Log.Line(Notice.Info("using the portable back end, which is meant for development"));
        foreach (var listener in node.Listeners.Skip(1))
            Log.Line(Notice.Info($"listening on {listener.Name.As("listener")}://{listener.Address.As("at")}"));
        foreach (var warning in SecurityProfile.Warnings(settings)
            .Concat(SecuredStart.Warnings(settings, node.HasScramUsers)))
            Log.Line(warning);
    }

    private static ConnectorContext ContextOf(Node node, BrokerSettings settings, RegistryHost registry,
        Refills refills, ServerBackup? backup, ISite site) => new()
        {
            Site = site,
            Node = node.ClusterId is { } cluster ? $"{cluster}/{settings[BrokerConfigs.NodeId]}" : null,
            Hosts = new AllowedHosts(settings.Text(AllowedHosts.Setting)),
            Directories = new AllowedDirectories(settings.Text(AllowedDirectories.Setting)),
            Compatibility = settings.Compatibility,
            HasInventory = true,
            HasWholeInventory = () => refills.Writers?.Sql.HasWholeInventory == true,
            IsRefilled = refills.IsCompleteAsync,
            IsBackedUp = settings[TieringConfigs.SystemEnable],
            IsRehearsal = Rehearsal.Check(node, settings, Log.Line),
            LogHoldTime = backup is not null && settings[TieringConfigs.TiersNewTopics] ? backup.LogHoldTime : null,
            HasOutdatedImport = topic => refills.Writers?.Sql.HasOutdatedImport(topic) == true,
            MasterKeys = settings.MasterKeys,
            OwnRegistry = registry.Open,
        };

    /// <summary>
    /// Kafka refuses a data directory with a folder that is no partition, so the state is inside one.
    /// </summary>
    private static SqlSettings SqlOf(ServerSettings settings) => new(
        settings.Broker[SqlConfigs.StateDir] is { Length: > 0 } given ? given
            : Path.Combine(DataDirectories.MetadataPath(settings.Broker), "__cluster_metadata-0", "sql"),
        settings.Broker[SqlConfigs.QueryMemoryBytes], settings.Broker[SqlConfigs.QueryStateMaxBytes],
        settings.Broker[SqlConfigs.MaxStatements], settings.Broker[SqlConfigs.MaxStatementsPerUser],
        settings.Cluster?.NodeId,
        new Dictionary<string, string>
        {
            ["schema.registry.url"] = settings.Broker[BrokerConfigs.SchemaRegistryUrl],
            ["basic.auth.user.info"] = settings.Broker[BrokerConfigs.SchemaRegistryUserInfo],
        }.Where(setting => setting.Value.Length > 0).ToDictionary())
    {
        NodeMemoryBytes = settings.Broker[SqlConfigs.MemoryBytes],
        ViewThreads = settings.Broker[SqlConfigs.ViewThreads],
        ViewMaxDelayMs = settings.Broker[SqlConfigs.ViewMaxDelayMs],
    };

    /// <exception cref="UsageException">A port cannot be bound.</exception>
    private static async Task<WebServer> StartWebAsync(
        Node node, ServerSettings settings, IConnectors connectors, RegistryHost registry, SqlHosting sql,
        ServerBackup? backup)
    {
        WebServer? web = null;
        try
        {
            web = await WebServer.StartAsync(
                settings.HttpPort, connectors, node, new ConsoleSource($"{node.InProcessAddress}", connectors, Log.Line)
                {
                    BrokerAddress = Shown(node.Listeners[0]),
                    RecentLog = () => Log.Recent,
                    Loggers = Log.Controls,
                    Registry = registry,
                    Sql = sql,
                    HistoryPath = Path.Combine(SqlOf(settings).Directory, "console-history"),
                    Backup = backup,
                    SchemaRegistry = new[] { "schema.registry.url", "schema.registry.basic.auth.user.info" }
                        .ToDictionary(name => name, settings.Broker.Text),
                });
            if (settings.Registry.Address is { } address)
                await web.StartRegistryPortAsync(address, node, registry);
            return web;
        }
        catch (Exception taken) when (taken is IOException or SocketException)
        {
            var port = web is null ? $"--http {settings.Http}"
                : $"{RegistryConfigs.Listeners}={settings.Registry.Address}";
            if (web is not null)
                await web.DisposeAsync();
            throw new UsageException($"{port}: {taken.Message} Stop what uses the port, or give another address.");
        }
    }

    /// <summary>Not inlined, so that the exporter's assemblies load only when it is used.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static IDisposable Export(Node node, IConnectors connectors, SqlHosting sql) =>
        OtlpExport.Start(() => MetricCatalogue.Read(node, connectors, sql));

    /// <summary>Not inlined, so that a server without the port loads none of its code.</summary>
    /// <exception cref="UsageException">The port cannot be bound.</exception>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static SqlPort? OpenSqlPort(Node node, ServerSettings settings, SqlHosting sql)
    {
        try
        {
            var port = new SqlPort(settings.SqlPort!, node, settings.HttpPort, sql, Log.Line);
            Log.Line(Notice.Info($"listening for SQL clients on {port.Address.As("at")}"));
            return port;
        }
        catch (SocketException) when (settings.SqlPort!.IsDefault)
        {
            Log.Line(SqlPortReader.Busy(settings.SqlPort.Address));
            return null;
        }
        catch (SocketException taken)
        {
            throw new UsageException($"--sql {settings.SqlPort!.Address}: {taken.Message}. "
                + "Stop what uses the port, or give another address.");
        }
    }

    /// <inheritdoc cref="OpenSqlPort"/>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static IAsyncDisposable OpenMqttPort(Node node, ServerSettings settings)
    {
        var (address, tlsListener) = settings.MqttPort!;
        try
        {
            var tls = tlsListener is null ? null : node.TlsOf(tlsListener);
            var port = new MqttPort(address, tls, node, settings.Broker, settings.HttpPort);
            Log.Line(Notice.Info($"listening for MQTT clients on {port.Address.As("at")}"));
            return port;
        }
        catch (SocketException taken)
        {
            throw new UsageException(
                $"--mqtt {address}: {taken.Message}. Stop what uses the port, or give another address.");
        }
    }

    /// <summary>An address at which clients reach the listener.</summary>
    private static (string Host, int Port) Shown(BrokerListener listener) =>
        listener.AdvertisedHost is null && BrokerListener.IsWildcard(listener.Address.Address)
            ? ("localhost", listener.Address.Port)
            : listener.Advertised;
}
