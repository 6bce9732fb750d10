using Millrace.Integration.Connect;
using Millrace.Integration.Restoring;

namespace Millrace.Integration.Sql;

/// <summary>A bank in PostgreSQL, which has the same views as the server and judges their rows and topics.</summary>
internal sealed class CapturedBank(string name, Servers servers, SqlOverPort postgres) : IAsyncDisposable
{
    /// <summary>Three layers, the last of which never changes; repeated rows; and a count of the transfers.</summary>
    private static readonly (string Name, string Query)[] Standard =
    [
        ("branches", "SELECT branch, sum(cents) AS cents FROM accounts GROUP BY branch"),
        ("shares", "SELECT id, b.cents - a.cents AS rest FROM accounts a JOIN branches b ON a.branch = b.branch"),
        ("total", "SELECT sum(rest + cents) AS cents FROM shares s JOIN accounts a ON a.id = s.id"),
        ("digits", "SELECT cents % 3 AS digit FROM accounts"),
        ("counted", "SELECT count(*) AS n FROM transfers"),
    ];

    private readonly Random _random = new(1);
    private readonly HashSet<string> _views = [];

    public string Name => name;

    public SqlOverPort Postgres => postgres;

    public string CreateSource =>
        $"CREATE SOURCE {name} FROM 'postgresql://{name}@127.0.0.1:{servers.Postgres.Port}/{name}' FOR ALL TABLES";

    public static async Task<CapturedBank> CreateAsync(Servers servers)
    {
        servers.Require();
        var name = "b" + Guid.NewGuid().ToString("N")[..8];
        await servers.Postgres.SqlAsync("postgres", $"CREATE ROLE {name} LOGIN REPLICATION");
        await servers.Postgres.CreateDatabaseAsync(name, $"OWNER {name}");
        var bank = new CapturedBank(name, servers, await ConnectAsync(name, servers));
        await bank.Postgres.RunAsync("""
            CREATE TABLE accounts (id int PRIMARY KEY, branch int, cents int, holder text);
            CREATE TABLE transfers (id serial PRIMARY KEY, at timestamptz DEFAULT now());
            INSERT INTO accounts SELECT n, n % 4, 100, 'holder-' || n FROM generate_series(0, 19) n
            """);
        return bank;
    }

    public async Task CaptureAsync(SqlOverPort sql)
    {
        await sql.RunAsync(CreateSource);
        foreach (var (view, query) in Standard)
            await DefineAsync(sql, view, query);
    }

    public async Task DefineAsync(SqlOverPort sql, string view, string query, string options = "")
    {
        await postgres.RunAsync($"CREATE OR REPLACE VIEW {view} AS {query}");
        await sql.RunAsync($"CREATE OR REPLACE MATERIALIZED VIEW {view} {options} AS {query}");
        _views.Add(view);
    }

    public Task TransferAsync() => TransferAsync(postgres);

    /// <summary>Keeps making transfers until something else is done.</summary>
    public async Task WhileBusyAsync(Func<Task> work)
    {
        await using var teller = await ConnectAsync(name, servers);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var working = work();
        while (!working.IsCompleted && await pace.WaitForNextTickAsync(TestContext.Current.CancellationToken))
            await TransferAsync(teller);
        await working;
    }

    /// <summary>Each view and its topic equal PostgreSQL's, and no record has repeated or undone a change.</summary>
    public async Task JudgeAsync(SqlOverPort sql, string bootstrap)
    {
        foreach (var view in _views)
        {
            Assert.Equal(await postgres.RunAsync($"TABLE {view}"), await sql.RunAsync($"TABLE {view}"));
            var rows = new Dictionary<string, string?>();
            foreach (var record in Librdkafka.Read(bootstrap, view).Select(it => it.Message))
            {
                Assert.True(rows.GetValueOrDefault(record.Key) != record.Value, $"{view} repeats {record.Key}");
                rows[record.Key] = record.Value;
            }
            var published = string.Join(',', rows.Values.OfType<string>());
            Assert.Equal(await postgres.RunAsync($"SELECT to_jsonb(v) FROM {view} v"),
                await postgres.RunAsync($"SELECT jsonb_array_elements('[{published}]')"));
        }
        Assert.Single(Librdkafka.Read(bootstrap, "total"));
        Assert.Distinct(Librdkafka.Values(bootstrap, "counted"));
    }

    public ValueTask DisposeAsync() => postgres.DisposeAsync();

    private static Task<SqlOverPort> ConnectAsync(string name, Servers servers) =>
        SqlOverPort.OpenAsync($"{servers.Postgres.ConnectionString(name)};Username={name}");

    private async Task TransferAsync(SqlOverPort session) => await session.RunAsync($"""
        UPDATE accounts SET cents = cents - 7 WHERE id = {_random.Next(20)};
        UPDATE accounts SET cents = cents + 7 WHERE id = {_random.Next(20)};
        INSERT INTO transfers DEFAULT VALUES
        """);
}
