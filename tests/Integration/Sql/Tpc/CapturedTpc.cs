using Millrace.Integration.Connect;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Sql.Tpc;

/// <summary>A server that captures a benchmark's database and has its tables declared.</summary>
internal sealed class CapturedTpc(PrivatePostgres postgres, TpcDatabase database) : IAsyncDisposable
{
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromMinutes(30);

    private readonly int _port = FreePort.Next();
    private MillraceServer? _server;
    private NpgsqlConnection? _connection;

    public MillraceServer Server => _server!;

    /// <summary>A session on the SQL port.</summary>
    public NpgsqlConnection Connection => _connection!;

    /// <summary>Returns when the initial snapshot is in the topics.</summary>
    public async Task StartAsync()
    {
        await ConnectAsync();
        var properties = ConnectorUnderTest.Properties(postgres, database.Name, database.Name);
        properties.Remove("name");
        properties["provide.transaction.metadata"] = "true";
        properties["table.include.list"] = string.Join(',', database.Tables.Select(it => $"public.{it.Name}"));
        properties["key.converter.schemas.enable"] = "false";
        properties["value.converter.schemas.enable"] = "false";
        await RunAsync($"CREATE SOURCE tpc WITH ({string.Join(", ", properties.Select(Option))})");
        await CatchUpAsync();
        foreach (var table in database.Tables)
        {
            await RunAsync($"CREATE TABLE {table.Name} ({table.Columns}, PRIMARY KEY ({table.Key})) "
                + $"WITH (topic = '{database.Name}.public.{table.Name}', format = 'debezium-json')");
        }

        static string Option(KeyValuePair<string, string> property) => $"'{property.Key}' = '{property.Value}'";
    }

    /// <summary>Like <see cref="StartAsync"/>, as a user would. Each record then has its schema, and is far larger.
    /// </summary>
    public async Task StartFromUrlAsync()
    {
        await ConnectAsync();
        await RunAsync($"CREATE SOURCE tpc FROM 'postgresql://postgres@127.0.0.1:{postgres.Port}/{database.Name}' "
            + $"FOR TABLES ({string.Join(", ", database.Tables.Select(table => table.Name))})");
        await RunAsync("FLUSH");
    }

    public Task<List<string>> RunAsync(string sql) => QueryRows.ReadAsync(Connection, sql);

    /// <summary>Waits until the views reflect all that the database has committed.</summary>
    public async Task CatchUpAsync()
    {
        await Poll.Until(() => postgres.ScalarAsync<bool>(database.Name,
            $"SELECT count(*) > 0 FROM pg_replication_slots WHERE slot_name = '{database.Name}' AND active"),
            () => Server.Errors, CaptureTimeout);
        await postgres.ConfirmedAsync(database.Name, () => Server.Errors, waitTimeout: CaptureTimeout);
        await RunAsync("FLUSH");
    }

    public async ValueTask DisposeAsync()
    {
        if (_connection is not null)
            await _connection.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }

    private async Task ConnectAsync()
    {
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_port}");
        _connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={_port};Database=millrace;Username=tpc;Timeout=120;GSS Encryption Mode=Disable");
        await _connection.OpenAsync(TestContext.Current.CancellationToken);
    }
}
