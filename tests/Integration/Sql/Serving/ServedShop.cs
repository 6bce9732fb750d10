using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Sql.Serving;

/// <summary>A database and a server with it as a source. Both have the same views.</summary>
public sealed class ServedShop(Servers servers) : IAsyncLifetime
{
    private const string Database = "served_shop";

    private const string Views = """
        CREATE MATERIALIZED VIEW spent AS SELECT c.id AS customer, name, sum(total) AS total, max(at) AS last
            FROM customers c JOIN orders o ON o.customer = c.id GROUP BY c.id;
        CREATE MATERIALIZED VIEW debited AS SELECT sum(cents) AS cents FROM debits;
        CREATE MATERIALIZED VIEW credited AS SELECT sum(cents) AS cents FROM credits;
        CREATE VIEW order_lines AS SELECT o.id, line, name
            FROM lines JOIN orders o ON o.id = order_id JOIN spent s ON s.customer = o.customer;
        CREATE VIEW order_counts AS SELECT customer, count(*) FROM orders GROUP BY customer
        """;

    private const string Indexes = """
        CREATE UNIQUE INDEX ON spent (customer); CREATE INDEX ON spent (name); CREATE INDEX ON spent (total DESC);
        CREATE INDEX ON customers (lower(name)); CREATE INDEX ON customers (code); CREATE INDEX ON customers (token);
        CREATE INDEX ON orders (customer) INCLUDE (total); CREATE INDEX ON orders (total DESC NULLS LAST);
        CREATE INDEX ON orders (at); CREATE INDEX ON orders (day); CREATE INDEX ON orders (state, id DESC);
        CREATE INDEX ON orders (wait); CREATE INDEX ON lines (weight)
        """;

    private readonly int _port = FreePort.Next();
    private MillraceServer? _server;

    public string Url => $"postgresql://ann@127.0.0.1:{_port}/millrace";

    public string PostgresUrl => $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{Database}";

    public string Connection => $"Host=127.0.0.1;Port={_port};Database=millrace;Username=ann";

    public string PostgresConnection => servers.Postgres.ConnectionString(Database);

    public static string Read(string name) =>
        File.ReadAllText(Checkout.File("tests", "Integration", "Sql", "Serving", name));

    public async ValueTask InitializeAsync()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(Database);
        await servers.Postgres.SqlAsync(Database, Read("tables.sql") + Views.Replace("MATERIALIZED ", ""));
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_port}");
        await using var sql = await OpenAsync();
        await sql.RunAsync($"CREATE SOURCE served FROM '{PostgresUrl}' FOR ALL TABLES; {Views}; {Indexes}; FLUSH");
    }

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;

    internal Task<SqlOverPort> OpenAsync() => SqlOverPort.OpenAsync(_port);
}
