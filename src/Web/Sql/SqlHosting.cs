using System.Net;
using System.Runtime.CompilerServices;
using Millrace.Admin;
using Millrace.Base;
using Millrace.Broker.Hosting;
using Millrace.Client;
using Millrace.Client.Owning;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Core.Authorization;
using Millrace.Core.Model;
using Millrace.Pipelines.Explaining;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.State;
using Millrace.Streams.Values;
using Millrace.Streams.Workers;
using Millrace.Web.Access;
using Millrace.Web.Findings;
using Millrace.Web.Owning;
using Millrace.Web.Sources;

namespace Millrace.Web.Sql;

/// <summary>The server's settings for streaming SQL.</summary>
/// <param name="NodeId">Null on a single node.</param>
/// <param name="Registry">The settings of a schema registry other than the server's own, if there is one.</param>
public sealed record SqlSettings(
    string Directory, long MemoryBytes, long MaxStateBytes, int MaxStatements, int MaxStatementsPerUser, int? NodeId,
    IReadOnlyDictionary<string, string> Registry)
{
    /// <summary>The memory for the state of all queries together.</summary>
    public required long NodeMemoryBytes { get; init; }

    /// <summary>The most threads of one materialized view.</summary>
    public required int ViewThreads { get; init; }

    public int ViewMaxDelayMs { get; init; }

    /// <summary>Resolves the references of secret(); null allows none.</summary>
    public ConfigProviders? Providers { get; init; }
}

/// <summary>
/// The server's SQL engine. None of its code is loaded before the first session, unless the catalog's topic exists.
/// Thread-safe.
/// </summary>
public sealed class SqlHosting(
    Node node, HttpSettings http, IConnectors connectors, SqlSettings settings, Action<Notice> log) : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private IAsyncDisposable? _engine;
    private volatile CatalogParts? _parts;
    private Timer? _timer;
    private bool _isStopped;

    /// <summary>Whether the engine runs, so that <see cref="Engine"/> costs nothing.</summary>
    public bool IsStarted => _engine is not null;

    /// <summary>Null on a single node.</summary>
    public int? NodeId => settings.NodeId;

    /// <inheritdoc cref="ConnectorContext.HasWholeInventory"/>
    public bool HasWholeInventory => Inventory.Upgrade.Task.IsCompleted;

    public SqlEngine Engine
    {
        get
        {
            lock (_lock)
            {
                ObjectDisposedException.ThrowIf(_isStopped, this);
                return (SqlEngine)(_engine ??= new SqlEngine(new SqlHost(
                    user => ClientOf(user is null ? null : KafkaPrincipal.User(user), null), settings.Directory, log)
                {
                    Limits = new StateLimits(settings.MemoryBytes, settings.MaxStateBytes)
                    {
                        MasterKeys = Context.MasterKeys,
                        Pool = new MemoryPool(settings.NodeMemoryBytes),
                    },
                    Parallelism = new Parallelism(settings.ViewThreads),
                    ViewMaxDelayMs = settings.ViewMaxDelayMs,
                    MaxStatements = settings.MaxStatements,
                    MaxStatementsPerUser = settings.MaxStatementsPerUser,
                    NodeId = settings.NodeId,
                    Advertised = (node.Listeners.FirstOrDefault(it => !it.IsProtected) ?? node.Listeners[0]).Advertised,
                    Models = new ModelClient(Context.Http, new SqlSecrets(settings.Providers).TextOf),
                    Registry = new(settings.Registry, Context.OwnRegistry is { } open ? () => open(null) : null),
                    SourceOf = new TopicWriters(connectors, node.EntryOf).SourceOf,
                    ConnectorOf = new TopicWriters(connectors, node.EntryOf).ConnectorOf,
                    Compatibility = Context.Compatibility,
                    Captures = Captures,
                    ReadSecret = new SqlSecrets(settings.Providers).Find,
                    Feed = Captures.FeedAsync,
                    WriteClasses = EventCode.RowClasses.Of,
                }));
            }
        }
    }

    /// <summary>Reads the wrong results of the server's connectors and of SQL. It does not start the engine.</summary>
    internal HealthReader Health => field ??= new HealthReader(connectors, () => IsStarted ? ReadObjects() : []);

    /// <summary>Reads the parts of the server's connectors and of SQL. It does not start the engine.</summary>
    internal InventoryReader Inventory => field ??= new InventoryReader(connectors)
    {
        Topics = node.ReadInventory,
        Store = async entry =>
        {
            using var router = new RequestRouter(ClientOf(principal: null, from: null));
            await new TopicInventory(router).AddAsync([entry], CancellationToken.None);
        },
        Sql = () => IsStarted ? ReadParts() : node.HasTopic(CatalogTopic.Name) ? null : [],
    };

    /// <summary>The engine calls it from its start until after this has stopped.</summary>
    private SqlCaptures Captures => field ??= new SqlCaptures(connectors, () => (SqlEngine?)_engine ?? Engine);

    /// <summary>Views have the connectors' allowed hosts, keys and registry.</summary>
    private ConnectorContext Context => connectors.Plugins.Context;

    /// <summary>Starts the views if there is a catalog. In a cluster another node may create it later.</summary>
    public void Start()
    {
        if (node.HasTopic(CatalogTopic.Name))
            StartEngine();
        else if (settings.NodeId is not null)
            _timer ??= new Timer(_ => Start(), null, CheckInterval, CheckInterval);
    }

    /// <param name="principal">Null for the server itself, on a server that requires no login.</param>
    /// <param name="from">The client's address, for ACLs and the audit log.</param>
    public SqlSession OpenSession(KafkaPrincipal? principal, IPAddress from) =>
        OpenSession(new Caller(principal, from, new HttpSecurity(node, http)));

    /// <inheritdoc cref="SqlEngine.ReaderOfAsync"/>
    public Task<string?> ReaderOfAsync(string connector, CancellationToken cancellation) =>
        node.HasTopic(CatalogTopic.Name) ? Engine.ReaderOfAsync(connector, cancellation)
        : Task.FromResult<string?>(null);

    /// <summary>The names in the catalog.</summary>
    public Task<List<string>> NamesAsync(CancellationToken cancellation) =>
        node.HasTopic(CatalogTopic.Name) ? new MovedEntries(Engine).NamesAsync(cancellation)
        : Task.FromResult(new List<string>());

    /// <inheritdoc cref="MovedEntries.AddAsync"/>
    public Task<List<string>> AddAsync(Dictionary<string, string> entries) =>
        entries.Count > 0 ? new MovedEntries(Engine).AddAsync(entries) : Task.FromResult(new List<string>());

    /// <inheritdoc cref="MovedEntries.RemoveAsync"/>
    public Task RemoveAsync(IReadOnlyList<string> names) =>
        names.Count > 0 ? new MovedEntries(Engine).RemoveAsync(names) : Task.CompletedTask;

    /// <inheritdoc cref="SqlEngine.HasOutdatedImport"/>
    public bool HasOutdatedImport(string topic) => IsStarted && EngineHasOutdatedImport(topic);

    public ValueTask DisposeAsync()
    {
        lock (_lock)
            _isStopped = true;
        _timer?.Dispose();
        return _engine?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    /// <summary>The list that <c>status</c>, <c>doctor</c> and the console show, with the parts that have no owner.
    /// </summary>
    internal List<ObjectStatus> ObjectsOf(Caller caller)
    {
        var inventory = Inventory.Read();
        return InventoryFindings.AddTo(
            Health.ReadObjects(caller), inventory, [.. InventoryReader.VisibleIn(inventory, caller)]);
    }

    /// <summary>A client with the server's own rights.</summary>
    internal KafkaCluster OpenCluster() => new(ClientOf(principal: null, from: null));

    /// <summary>Waits until <see cref="Health"/> knows SQL's objects, which it does not just after a start.</summary>
    internal Task LoadCatalogAsync(CancellationToken cancellation) =>
        node.HasTopic(CatalogTopic.Name) ? LoadEngineCatalogAsync(cancellation) : Task.CompletedTask;

    internal Task<List<SqlTables>> SourcesAsync(CancellationToken cancellation) =>
        node.HasTopic(CatalogTopic.Name) ? SqlForecast.SourcesAsync(connectors, Engine, cancellation)
        : Task.FromResult(new List<SqlTables>());

    internal SqlSession OpenSession(Caller caller) => Engine.OpenSession(new SqlCaller(caller.Principal?.Name)
    {
        Client = ClientOf(caller.Principal, caller.Address),
        Audit = statement => SqlAudit.RecordAsync(caller, statement),
        CheckSecret = reference => new SqlSecrets(settings.Providers).Check(caller, reference),
        Connectors = new SqlConnectors(new CallerConnectors(connectors, () => caller), connectors),
        Findings = () => [.. Health.Read(caller).Results.Select(RowOf)],
        MayRead = topic => SqlAudit.MayRead(caller, topic),
        CheckModel = model => CheckModel(caller, model),
        MayAccessModel = (operation, address) => caller.May(OnModel((AclOperation)operation, address)),
    });

    private static ShownFinding RowOf(WrongResult result) => new(
        result.Object.Kind, result.Object.Name, result.Finding.Id, result.Finding.IsAccepted, result.Finding.Problem)
    {
        Origin = result.Origin?.ToString(),
        Fix = result.Finding.Cure,
        Accept = result.Accept.Text,
    };

    private static Permission OnModel(AclOperation operation, Uri address) =>
        Permission.OnPath(operation, $"/models/{address.IdnHost}:{address.Port}");

    private void CheckModel(Caller caller, ModelEndpoint model)
    {
        CheckAddress(caller, model.Address);
        if (model.SecretReference is not { } reference)
            return;
        SqlSecrets.RequireRights(caller, reference);
        _ = new SqlSecrets(settings.Providers).TextOf(reference);
    }

    private void CheckAddress(Caller caller, Uri address)
    {
        var needed = OnModel(AclOperation.Read, address);
        if (!caller.May(needed))
            throw new SqlException(SqlState.InsufficientPrivilege, caller.Deny("predict", needed));
        try
        {
            Context.Hosts.Check("predict", address.IdnHost);
        }
        catch (ConfigException)
        {
            throw new SqlException(SqlState.InsufficientPrivilege, $"predict may not reach {address.IdnHost}")
            {
                Hint = $"An operator can add the host to {AllowedHosts.Setting}.",
            };
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void StartEngine()
    {
        _timer?.Dispose();
        lock (_lock)
            _ = _isStopped ? null : Engine;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private async Task LoadEngineCatalogAsync(CancellationToken cancellation)
    {
        if (!Engine.Catalog.IsLoaded)
            await Engine.Catalog.RefreshAsync(cancellation);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool EngineHasOutdatedImport(string topic) => Engine.HasOutdatedImport(topic);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private List<SqlObject> ReadObjects() => new SqlObjects(connectors, Engine).All();

    /// <summary>The parts change only with the catalog, and a refused producer may ask for them at any rate.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private List<SqlPart>? ReadParts()
    {
        if (_engine is not SqlEngine engine || (!engine.Catalog.IsLoaded && node.HasTopic(CatalogTopic.Name)))
            return null;
        var (catalog, known) = (engine.Catalog.Current, _parts);
        if (!ReferenceEquals(known?.Catalog, catalog))
            _parts = known = new(catalog, SqlParts.Of(catalog, Context.Compatibility));
        return known!.Parts;
    }

    private ClientSettings ClientOf(KafkaPrincipal? principal, IPAddress? from) =>
        new($"{node.InProcessAddress}", node.ClientPropertiesOf(principal, from)) { ClientId = "millrace-sql" };

    private sealed record CatalogParts(object Catalog, List<SqlPart> Parts);
}
