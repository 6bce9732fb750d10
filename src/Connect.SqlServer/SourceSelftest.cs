using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Config;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Pipelines.Selftests;

namespace Millrace.Connect.SqlServer;

/// <summary>Captures a scratch table. Its snapshot and its changes must lead to the rows that a query reads.</summary>
internal sealed class SourceSelftest(SqlServerKind kind, ConnectorConfig config, string scratch) : ISelftestPart
{
    private const int MaxPolls = 480;
    private const string Text = "Gr\u00fc\u00dfe \U0001F600";
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    private readonly string _database = config[SqlServerProperties.Databases][0];
    private readonly string _table = $"{scratch}_source";
    private FoldedChanges? _changes;
    private bool _isCreated;

    public string Cleanup => "source: cleanup";

    public IEnumerable<SelftestStep> Steps =>
    [
        new("source: enable capture", CreateAsync),
        new("source: snapshot", SnapshotAsync),
        Change("source: insert, update, delete", $"{Insert(3)} UPDATE {Quoted} SET n = 2 WHERE id = 1; "
            + $"DELETE FROM {Quoted} WHERE id = 2;"),
        Change("source: changed key", $"UPDATE {Quoted} SET id = id + 2;"),
        new("source: second capture instance", MigrateAsync),
    ];

    private string Quoted => TSql.Name("dbo", _table);

    private string Arguments => $"@source_schema = N'dbo', @source_name = {TSql.Text(_table)}";

    private FoldedChanges Changes => _changes ?? throw new InvalidOperationException("No snapshot was read.");

    public async Task RemoveAsync(CancellationToken cancellation)
    {
        if (_isCreated)
            await QueryAsync("IF EXISTS (SELECT 1 FROM sys.tables WHERE is_tracked_by_cdc = 1 "
                + $"AND object_id = OBJECT_ID({TSql.Text(Quoted)})) "
                + $"EXEC sys.sp_cdc_disable_table {Arguments}, @capture_instance = N'all'; "
                + $"DROP TABLE IF EXISTS {Quoted};", cancellation);
    }

    private static async Task UntilAsync(Func<Task<bool>> isDone, Func<string> problem, CancellationToken cancellation)
    {
        for (var polls = 0; !await isDone(); polls++)
        {
            SelftestException.Require(polls < MaxPolls, $"{problem()}. Check that the capture job runs");
            await Task.Delay(Poll, cancellation);
        }
    }

    private string Insert(int id) => $"INSERT INTO {Quoted} VALUES ({id}, 1, {TSql.Text(Text)}, "
        + "REPLICATE(CONVERT(nvarchar(max), N'x'), 10000), 1234567890.05, '9999-12-31T23:59:59.9999999', 0x00ff);";

    private SelftestStep Change(string name, string sql) => new(name, token => ChangeAsync(sql, token));

    private async Task<string?> CreateAsync(CancellationToken cancellation)
    {
        if (await QueryAsync("SELECT is_cdc_enabled, IS_MEMBER('db_owner') FROM sys.databases WHERE name = DB_NAME()",
            cancellation) is not [["1", "1"]])
            throw new SelftestException(
                "it needs a database with CDC enabled, and a member of db_owner", StepOutcome.Skipped);
        _isCreated = true;
        await QueryAsync($"CREATE TABLE {Quoted} (id int PRIMARY KEY, n int, note nvarchar(50), body nvarchar(max), "
            + $"price decimal(12, 2), ends datetime2(7), bytes varbinary(10)); {Insert(1)} {Insert(2)}", cancellation);
        await EnableAsync($"{scratch}_1", cancellation);
        return null;
    }

    private async Task EnableAsync(string instance, CancellationToken cancellation)
    {
        await using var session = await kind.OpenSessionAsync(config, cancellation);
        await session.QueryAsync(_database, $"EXEC sys.sp_cdc_enable_table {Arguments}, @role_name = NULL, "
            + $"@capture_instance = {TSql.Text(instance)};", cancellation);
        var catalog = new DatabaseCatalog(session, _database);
        await UntilAsync(async () => await catalog.LogAsync(cancellation) is not null
                && (await catalog.InstancesAsync(cancellation)).Any(it => it.Name == instance),
            () => $"capture instance {instance} has not started", cancellation);
    }

    private async Task<string?> SnapshotAsync(CancellationToken cancellation)
    {
        await using var database = await kind.ConnectAsync(kind.ContextOf(config), cancellation);
        var table = await FindAsync(database, cancellation);
        if ((await database.CheckAsync([table], cancellation)).Where(it => it.Severity == Severity.Error).ToList()
            is [_, ..] errors)
            throw new ConnectorException(errors);
        await using var view = await database.OpenViewAsync(1, null, cancellation);
        await using var reader = await view.ReadAsync(0, new TableQuery(table), cancellation);
        var rows = await FoldedChanges.ReadAsync(reader, cancellation);
        SelftestException.Require(rows.Values.Count(row => $"{JsonNode.Parse(row)?["note"]}" == Text) == 2,
            "the snapshot does not have the two rows with their text");
        _changes = new FoldedChanges(rows, view, kind.NewSourceBlock(config, view.Position));
        return null;
    }

    private async Task<string?> MigrateAsync(CancellationToken cancellation)
    {
        await QueryAsync($"ALTER TABLE {Quoted} ADD added int;", cancellation);
        await EnableAsync($"{scratch}_2", cancellation);
        await ChangeAsync($"UPDATE {Quoted} SET added = 7;", cancellation);
        SelftestException.Require(Changes.Rows.Values.All(row => $"{JsonNode.Parse(row)?["added"]}" == "7"),
            "the changes lack the added column");
        return null;
    }

    /// <summary>Each stream continues at the position of the last, as after a restart.</summary>
    private async Task<string?> ChangeAsync(string sql, CancellationToken cancellation)
    {
        await QueryAsync(sql, cancellation);
        await using var database = await kind.ConnectAsync(kind.ContextOf(config), cancellation);
        var query = new TableQuery(await FindAsync(database, cancellation));
        Dictionary<string, string> expected;
        await using (var reader = await database.ReadAsync(query, Changes.Start.Position, cancellation))
            expected = await FoldedChanges.ReadAsync(reader, cancellation);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var streaming = database.StreamAsync(Changes.Start, Changes, ended.Token);
        try
        {
            await UntilAsync(() => Task.FromResult(streaming.IsCompleted || Differing().Count == 0),
                () => $"the changes do not lead to the rows of {string.Join(", ", Differing())}", cancellation);
            if (streaming.IsCompleted)
                await streaming;
            return null;
        }
        finally
        {
            await ended.CancelAsync();
            await streaming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        List<string> Differing()
        {
            var rows = Changes.Rows;
            return [.. expected.Except(rows).Concat(rows.Except(expected)).Select(row => row.Key).Distinct()];
        }
    }

    private async Task<SourceTable> FindAsync(ISourceDatabase database, CancellationToken cancellation) =>
        (await database.TablesAsync(cancellation)).FirstOrDefault(table => table.Name == _table)
        ?? throw new SelftestException($"the catalog does not list {_table}");

    private async Task<List<string?[]>> QueryAsync(string sql, CancellationToken cancellation)
    {
        await using var session = await kind.OpenSessionAsync(config, cancellation);
        return await session.QueryAsync(_database, sql, cancellation);
    }
}
