using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Exactness;

/// <summary>The servers that the rows of the table share. Each starts when it is first needed.</summary>
internal sealed class ValueServers(PrivatePostgres postgres) : IAsyncDisposable
{
    private readonly LakeTargets _lake = new();
    private readonly WarehouseStandIns _warehouses = new();
    private MillraceServer? _millrace;
    private PrivateMySql? _mysql;
    private MongoTarget? _mongo;
    private RedisTarget? _redis;
    private SearchTarget? _search;

    public int SqlPort { get; } = FreePort.Next();

    public async Task<MillraceServer> MillraceAsync() =>
        _millrace ??= await MillraceServer.Start("--sql", $"127.0.0.1:{SqlPort}", "--set", _lake.Setting);

    /// <param name="product">The kind of database.</param>
    /// <param name="run">The name of the database, and the prefix of its topics.</param>
    public async Task<ValueSource> SourceAsync(string product, string run) => product switch
    {
        "mysql" => new MySqlSource(await MySqlAsync(), run),
        "mongodb" => new MongoSource(await MongoAsync(), run),
        _ => new PostgresSource(postgres, run),
    };

    /// <param name="name">The kind of target. A copy has the source's own product and types.</param>
    /// <param name="product">The source's kind of database.</param>
    /// <param name="run">The prefix of the source's topics.</param>
    /// <param name="cases">The source's tables.</param>
    public async Task<ValueTarget> TargetAsync(
        string name, string product, string run, IReadOnlyList<ColumnCase> cases) => (name, product) switch
        {
            ("copy", "postgres") => await ValueTargets.PostgresCopyAsync(postgres, $"{run}_copy", cases, run),
            ("copy", "mysql") => await ValueTargets.MySqlCopyAsync(await MySqlAsync(), $"{run}_copy", cases, run),
            ("copy", _) => ValueTargets.MongoCopy(await MongoAsync()),
            ("postgres", _) => await ValueTargets.PostgresAsync(postgres, $"{run}_created"),
            ("mysql", _) => await ValueTargets.MySqlAsync(await MySqlAsync(), $"{run}_created"),
            ("mongodb", _) => ValueTargets.Mongo(await MongoAsync()),
            ("redis", _) => ValueTargets.Redis(_redis ??= await StoreTarget.StartAsync(new RedisTarget())),
            ("search", _) =>
                await ValueTargets.SearchAsync(_search ??= await StoreTarget.StartAsync(new SearchTarget())),
            ("bigquery", _) => await _warehouses.BigQueryAsync(),
            ("snowflake", _) => await _warehouses.SnowflakeAsync(),
            _ => await _lake.OpenAsync(name, run),
        };

    public async ValueTask DisposeAsync()
    {
        foreach (var server in (IAsyncDisposable?[])[_millrace, _mysql, _mongo, _redis, _search, _lake, _warehouses])
            await (server?.DisposeAsync() ?? default);
    }

    private async Task<PrivateMySql> MySqlAsync() => _mysql ??= await PrivateMySql.LeaseAsync("mysql");

    private async Task<MongoTarget> MongoAsync() => _mongo ??= await StoreTarget.StartAsync(new MongoTarget());
}
