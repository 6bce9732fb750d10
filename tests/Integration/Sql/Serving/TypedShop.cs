using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Sql.Serving;

/// <summary>A database with many types, and a server with the defaults of 0.7. Both get the same view and indexes.
/// </summary>
public sealed class TypedShop(Servers servers) : IAsyncLifetime
{
    private const string Database = "typed_shop";

    private const string Objects = """
        CREATE MATERIALIZED VIEW by_state AS SELECT state, count(*) AS things, sum(amount) AS total,
            max(address) AS address, array_agg(days ORDER BY id) AS days FROM things WHERE id < 4 GROUP BY state;
        CREATE INDEX ON things (address); CREATE INDEX ON things (mac); CREATE INDEX ON things (days)
        """;

    private MillraceServer? _server;

    public int Port { get; } = FreePort.Next();

    public string Url => $"postgresql://ann@127.0.0.1:{Port}/millrace";

    public string PostgresUrl => $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{Database}";

    public string Connection => $"Host=127.0.0.1;Port={Port};Database=millrace;Username=ann";

    public string PostgresConnection => servers.Postgres.ConnectionString(Database);

    public async ValueTask InitializeAsync()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(Database);
        await servers.Postgres.SqlAsync(Database, ServedShop.Read("types.sql") + Objects);
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{Port}", "--compatibility", "0.7");
        await using var sql = await SqlOverPort.OpenAsync(Port);
        await sql.RunAsync($"""
            CREATE SOURCE typed FROM '{PostgresUrl}' FOR TABLES (things, addresses, moving, logins)
              WITH (mask = 'logins.address,logins.days'); {Objects}; FLUSH
            """);
    }

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;
}
