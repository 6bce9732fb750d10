using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Runtime;
using Millrace.Connect.SqlServer;
using Millrace.Connect.SqlServer.Driver;
using static Millrace.Integration.Sinks.Jdbc.SqlServerStandIn;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>
/// Stands in for SQL Server behind the driver's interface. Microsoft's parser must accept every statement; that a real
/// server gives the same answers is not shown.
/// </summary>
internal sealed class FakeSqlServer : TestSource
{
    private const int PageRows = 700;

    private static readonly ConcurrentDictionary<string, IList<TSqlStatement>> CatalogQueries = new();

    private volatile int _boots;
    private volatile bool _isDown;

    public FakeSqlServer()
    {
        Databases = new() { [Shop.Name] = Shop };
        Plugin = new CapturePlugin(new SqlServerKind(() => new Driver(this)) { CaptureDelay = TimeSpan.Zero });
    }

    public FakeDatabase Shop { get; } = new("shop");

    public Dictionary<string, FakeDatabase> Databases { get; }

    /// <summary>Sees each batch before it runs, and may answer in its place.</summary>
    public Func<string, DriverResponse?> Intercept { get; set; } = _ => null;

    /// <summary>Whether a result has waited for its reader with shared locks, which blocks writers.</summary>
    public bool HasKeptLocks { get; private set; }

    public override IConnectorPlugin Plugin { get; }

    public override bool IsProcess => false;

    /// <summary>Parses a batch as SQL Server 2016 would.</summary>
    public static IList<TSqlStatement> Parse(string sql)
    {
        using var text = new StringReader(sql);
        var script = (TSqlScript)new TSql130Parser(initialQuotedIdentifiers: true).Parse(text, out var errors);
        Assert.True(errors.Count == 0, $"{string.Join("; ", errors.Select(e => $"{e.Message} at {e.Offset}"))}\n{sql}");
        return script.Batches.Single().Statements;
    }

    /// <summary>Runs a finding's statements as an administrator.</summary>
    public void Administer(string sql)
    {
        foreach (var statement in Parse(sql).Where(it => it is not (UseStatement or ReconfigureStatement)))
        {
            var words = Find<Identifier>(statement).ConvertAll(it => it.Value);
            var values = Find<Literal>(statement).ConvertAll(it => it.Value);
            switch (statement)
            {
                case GrantStatement when words is ["UNMASK", "cdc_user"]:
                    Shop.MayUnmask = true;
                    break;
                case GrantStatement when words is ["VIEW", "DEFINITION", "cdc_user"]:
                    Shop.SeesPolicies = true;
                    break;
                case AlterDatabaseSetStatement { Options: [{ OptionKind: DatabaseOptionKind.AllowSnapshotIsolation }] }:
                    Shop.AllowsSnapshots = true;
                    break;
                case ExecuteStatement when words is ["sp_configure"] && !Shop.IsAzureSql:
                    Assert.Equal(("max text repl size", 1), (values[0], Math.Abs(int.Parse(values[1]))));
                    Shop.TextLimit = -1;
                    break;
                case ExecuteStatement when words is ["sys", "sp_cdc_enable_table", ..]:
                    Shop.Enable(values[1]);
                    break;
                case ExecuteStatement when words[^1] == (Shop.IsAzureSql ? "sp_cdc_scan" : "sp_cdc_start_job"):
                    Shop.AgeSeconds = 0;
                    break;
                default:
                    throw new NotSupportedException(sql);
            }
        }
    }

    public override Dictionary<string, string> Properties(string name) => new()
    {
        ["connector.class"] = "io.debezium.connector.sqlserver.SqlServerConnector",
        ["database.hostname"] = "127.0.0.1",
        ["database.user"] = "cdc_user",
        ["database.names"] = Shop.Name,
        ["poll.interval.ms"] = "50",
    };

    public override string FullName(string table) => $"{Shop.Name}.dbo.{table}";

    public override string RuleName(string table) => $"dbo.{table}";

    public override Task CreateAsync(string table) => Run(() =>
    {
        Shop.Create(table, "id bigint", "v nvarchar 100");
        Shop.Enable(table, $"i{Shop.Tables[table].Id}");
    });

    public override Task ApplyAsync(IReadOnlyList<Write> writes) => Run(() => Shop.Commit(transaction =>
    {
        foreach (var (table, id, value) in writes)
        {
            if (value is null)
                transaction.Delete(table, id);
            else
                transaction.Put(table, id, value);
        }
    }));

    /// <summary>Adds a column and a second capture instance, then drops that column and adds others.</summary>
    public override Task AlterAsync(string table, int step) => Run(() =>
    {
        if (Shop.Tables[table].Columns is [_, _, var extra])
            Shop.DropColumn(table, extra.Name);
        else
            Shop.AddColumn(table, $"extra{step} int");
        if (Shop.Instances.Count(instance => instance.Table.Name == table) == 1)
            Shop.Enable(table);
    });

    public override Task MoveAsync(string table, long from, long to) =>
        Run(() => Shop.Commit(transaction => transaction.Move(table, (from, to))));

    public override Task<Dictionary<long, string>> RowsAsync(string table) =>
        Task.FromResult(Shop.Tables[table].Rows.ToDictionary(row => (long)row.Key, row => (string)row.Value["v"]!));

    public override Task LoseLogAsync(string connector) => Run(() =>
    {
        Shop.Commit(_ => { });
        Shop.CleanUp();
    });

    public override Task KillAsync() => Task.FromResult((_isDown, _boots) = (true, _boots + 1));

    public override Task BootAsync() => Task.FromResult(_isDown = false);

    public override ValueTask DisposeAsync() => default;

    private Task Run(Action work) => Task.Run(() =>
    {
        lock (Shop.Gate)
            work();
    });

    private sealed class Driver(FakeSqlServer server) : ISqlServerDriver
    {
        private readonly int _boot = server._boots;
        private Queue<string?[]> _rest = [];
        private List<string> _columns = [];
        private bool _readsVersions;

        public Task<DriverResponse> SendAsync(DriverRequest request, CancellationToken cancellation) =>
            Task.Run(() => Respond(request), cancellation);

        public ValueTask DisposeAsync() => default;

        private static string? Text(object? value) =>
            value is bool flag ? (flag ? "1" : "0") : value is null ? null
            : Convert.ToString(value, CultureInfo.InvariantCulture);

        private DriverResponse Respond(DriverRequest request)
        {
            if (server._isDown || server._boots != _boot)
                return new DriverResponse(null, "A transport-level error has occurred", 10054, IsLost: true);
            if (server.Intercept(request.Sql ?? "") is { } response)
                return response;
            try
            {
                if (request.Sql is { } sql)
                    Run(sql.Contains("OPTION (", StringComparison.Ordinal) ? Parse(sql)
                        : CatalogQueries.GetOrAdd(sql, Parse));
            }
            catch (KeyNotFoundException)
            {
                return new DriverResponse(null, "Invalid object name", 208);
            }
            catch (UnauthorizedAccessException)
            {
                return new DriverResponse(null, "The SELECT permission was denied on the object", 229);
            }

            var count = request.IsPaged ? Math.Min(PageRows, _rest.Count) : _rest.Count;
            var page = new DriverResponse([.. Enumerable.Range(0, count).Select(_ => _rest.Dequeue())])
            {
                Columns = _columns,
                HasMore = _rest.Count > 0,
            };
            if (request.EndsAfterPage)
                _rest = [];
            if (_rest.Count > 0 && !_readsVersions)
                server.HasKeptLocks = true;
            return page;
        }

        private void Run(IList<TSqlStatement> statements)
        {
            _rest = [];
            if (statements.OfType<SetTransactionIsolationLevelStatement>().LastOrDefault() is { } isolation)
                _readsVersions = isolation.Level == IsolationLevel.Snapshot;
            if (statements.Where(it => it is not SetTransactionIsolationLevelStatement).ToList()
                is not [UseStatement use, SelectStatement { QueryExpression: QuerySpecification query }])
                return;
            var database = server.Databases.Single(
                it => it.Key.Equals(use.DatabaseName.Value, StringComparison.OrdinalIgnoreCase)).Value;
            Assert.True(database.AllowsSnapshots || !_readsVersions, "snapshot isolation is not allowed");
            _columns = FakeQueries.NamesOf(query);
            lock (database.Gate)
                _rest = new(new FakeQueries(database).Run(query).Select(row => Array.ConvertAll(row, Text)));
        }
    }
}
