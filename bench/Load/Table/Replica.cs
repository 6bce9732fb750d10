using System.Diagnostics;
using Millrace.Integration.Connect;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Load.Table;

/// <summary>A way to keep a copy of a database in another PostgreSQL server. Both databases have one name.</summary>
internal abstract class Replica(PrivatePostgres source, PrivatePostgres target)
{
    protected PrivatePostgres Source => source;

    protected PrivatePostgres Target => target;

    public static async Task RunAsync(PrivatePostgres server, string database, string sql)
    {
        await using var connection = new NpgsqlConnection(server.ConnectionString(database));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection) { CommandTimeout = 0 };
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Asks every 10 ms on one connection, so that the wait neither is late nor slows the copy down.</summary>
    public static async Task UntilAsync(PrivatePostgres server, string database, string condition)
    {
        await using var connection = new NpgsqlConnection(server.ConnectionString(database));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand($"SELECT {condition}", connection) { CommandTimeout = 0 };
        for (var began = Stopwatch.GetTimestamp(); await command.ExecuteScalarAsync() is not true;)
        {
            Assert.True(Stopwatch.GetElapsedTime(began) < TimeSpan.FromMinutes(20), $"not reached: {condition}");
            await Task.Delay(10);
        }
    }

    /// <summary>Returns when the target has the tables, their keys and their rows.</summary>
    /// <param name="tables">The source's DDL.</param>
    public abstract Task CopyAsync(string database, string tables);

    /// <summary>Stops or resumes the reading of the source's log.</summary>
    public abstract Task SetEnabledAsync(string database, bool isEnabled);

    public abstract Task DeleteAsync(string database);
}

internal sealed class Pipeline(PrivatePostgres source, PrivatePostgres target, MillraceServer server)
    : Replica(source, target)
{
    public string[] Options { get; init; } = [];

    public string TargetUser { get; init; } = "postgres";

    public override Task CopyAsync(string database, string tables) => CommandAsync(server,
    [
        "replicate", $"postgresql://postgres@127.0.0.1:{Source.Port}/{database}",
        $"postgresql://{TargetUser}@127.0.0.1:{Target.Port}/{database}", .. Options,
    ]);

    public override async Task SetEnabledAsync(string database, bool isEnabled)
    {
        using var http = new HttpClient();
        using var response = await http.PutAsync(
            $"http://{server.Http}/connectors/{database}-source/{(isEnabled ? "resume" : "stop")}", null);
        response.EnsureSuccessStatusCode();
    }

    public override Task DeleteAsync(string database) => CommandAsync(server, "pipeline", "delete", database);

    public override string ToString() => "millrace replicate";

    public static async Task CommandAsync(MillraceServer server, params string[] arguments)
    {
        await using var command = MillraceServer.Run([.. arguments, "--http", server.Http]);
        var output = await command.Output.ReadToEndAsync();
        Assert.True(await command.Exit(CancellationToken.None) == 0, output + command.Errors + server.Errors);
    }
}

internal sealed class Subscription(PrivatePostgres source, PrivatePostgres target) : Replica(source, target)
{
    public override async Task CopyAsync(string database, string tables)
    {
        await RunAsync(Source, database, "CREATE PUBLICATION everything FOR ALL TABLES");
        await RunAsync(Target, database, tables);
        await RunAsync(Target, database, $"CREATE SUBSCRIPTION {database} CONNECTION "
            + $"'host=127.0.0.1 port={Source.Port} user=postgres dbname={database}' PUBLICATION everything");
        await UntilAsync(Target, database, "bool_and(srsubstate IN ('s', 'r')) FROM pg_subscription_rel");
    }

    public override Task SetEnabledAsync(string database, bool isEnabled) =>
        RunAsync(Target, database, $"ALTER SUBSCRIPTION {database} {(isEnabled ? "ENABLE" : "DISABLE")}");

    public override Task DeleteAsync(string database) => RunAsync(Target, database, $"DROP SUBSCRIPTION {database}");

    public override string ToString() => "CREATE SUBSCRIPTION";
}
