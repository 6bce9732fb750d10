using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Life.Stores;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A pipeline from MySQL or MariaDB into PostgreSQL or ClickHouse. Each is read by its own client.</summary>
internal sealed partial class MySqlScene(MillraceServer server, string name, TestDatabase source) : IAsyncDisposable
{
    private readonly string _script = Path.GetTempFileName();
    private TestDatabase? _postgres;
    private ClickHouseStore? _store;

    public TestDatabase Source => source;

    public TestDatabase Postgres => _postgres ?? throw new InvalidOperationException("The target is a store.");

    public ClickHouseStore Store => _store ?? throw new InvalidOperationException("The target is PostgreSQL.");

    public static async Task<MySqlScene> CreateAsync(
        PipelineServers servers, BinlogServers binlogs, string from, string to, params string[] schema)
    {
        var name = "a" + Guid.NewGuid().ToString("N")[..8];
        var source = await TestDatabase.CreateAsync(await binlogs.GetAsync(from), name);
        await source.RunAsync(schema);
        var scene = new MySqlScene(await servers.MillraceAsync(), name, source);
        if (to == "postgresql")
            scene._postgres = await TestDatabase.CreateAsync(await servers.PostgresAsync(), name);
        else
            await (scene._store = new ClickHouseStore()).StartAsync();
        return scene;
    }

    public Task ReplicateAsync(params string[] options) =>
        server.RunAsync(0, ["replicate", source.Url, _postgres?.Url ?? Store.Url, "--compare", "off", .. options]);

    public Task<string> CommandAsync(int code, string verb, params string[] options) =>
        server.RunAsync(code, ["pipeline", verb, name, .. options]);

    /// <summary>Runs statements in the source, and waits until the target has them.</summary>
    public async Task ChangeAsync(params string[] statements)
    {
        await source.RunAsync(statements);
        await CommandAsync(0, "wait");
    }

    /// <summary>Returns the step of the target.</summary>
    public async Task<string> ExplainAsync(string sql, bool isCheap)
    {
        await File.WriteAllTextAsync(_script, sql, TestContext.Current.CancellationToken);
        var explained = JsonNode.Parse(await CommandAsync(isCheap ? 0 : 1, "explain", _script, "--json"));
        return $"{explained?["costs"]?[0]?["step"]}";
    }

    /// <summary>The source's rows as sorted fields, in the form of <see cref="TargetRowsAsync"/>.</summary>
    public async Task<List<string>> SourceRowsAsync(string table)
    {
        var columns = await source.LinesAsync("SELECT column_name FROM information_schema.columns "
            + $"WHERE table_schema = DATABASE() AND table_name = '{table}'");
        var texts = string.Join(", ", columns.Select(column => $"concat({column}) AS {column}"));
        return Normalized(await source.LinesAsync($"SELECT {texts} FROM {table}", withNames: true));
    }

    public async Task<List<string>> TargetRowsAsync(string table) => Normalized(_store is null
        ? await Postgres.LinesAsync($"SELECT * FROM {table}", withNames: true)
        : (await _store.RowsAsync(new Table(0, table, KeyKind.Number))).Select(row =>
            string.Join('|', row.Select(it => $"{it.Key}={it.Value ?? "NULL"}").Order(StringComparer.Ordinal))));

    public async ValueTask DisposeAsync()
    {
        File.Delete(_script);
        await CommandAsync(0, "delete");
        await (_store?.DisposeAsync() ?? default);
    }

    private static List<string> Normalized(IEnumerable<string> rows) =>
        [.. rows.Select(row => EndingZeros().Replace(row, "")).Order(StringComparer.Ordinal)];

    [GeneratedRegex(@"(\.0+|(?<=\.\d*[1-9])0+)(?=\||\z)")]
    private static partial Regex EndingZeros();
}
