using System.Diagnostics.CodeAnalysis;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Load;

/// <summary>The SQL port of a server that a benchmark starts.</summary>
internal sealed class SqlPort
{
    private readonly int _port = FreePort.Next();

    /// <summary>A server with this port and the defaults of 0.7, which is not started yet.</summary>
    public MillraceServer NewServer(params string[] variables)
    {
        var server = MillraceServer.At($"127.0.0.1:{FreePort.Next()}", "--sql", $"127.0.0.1:{_port}");
        server.Environment = ["MILLRACE_COMPATIBILITY=0.7", .. variables];
        return server;
    }

    /// <summary>Runs statements in a new session, and returns the first value.</summary>
    [SuppressMessage("Security", "CA2100", Justification = "The benchmark writes the text.")]
    public async Task<object?> RunAsync(string sql)
    {
        await using var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={_port};Username=ann;Database=millrace;Pooling=false;Command Timeout=300");
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }
}
