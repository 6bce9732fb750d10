using System.Diagnostics.CodeAnalysis;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Sql;

/// <summary>A session with PostgreSQL or with a server's SQL port, whose values are text, so that they compare.
/// </summary>
internal sealed class SqlOverPort : IAsyncDisposable
{
    private readonly NpgsqlConnection _connection;
    private readonly List<string> _notices = [];

    private SqlOverPort(string connectionString)
    {
        _connection = new NpgsqlConnection($"{connectionString};Pooling=false;Timeout=120;Command Timeout=600");
        _connection.Notice += (_, received) => _notices.Add(received.Notice.MessageText);
    }

    /// <summary>The notices of the last call.</summary>
    public string Notices => string.Join('\n', _notices);

    public static Task<SqlOverPort> OpenAsync(int sqlPort) =>
        OpenAsync($"Host=127.0.0.1;Port={sqlPort};Database=millrace;Username=ann;GSS Encryption Mode=Disable");

    public static async Task<SqlOverPort> OpenAsync(string connectionString)
    {
        var session = new SqlOverPort(connectionString);
        await session._connection.OpenAsync(TestContext.Current.CancellationToken);
        return session;
    }

    /// <summary>Returns the rows with their values separated by bars, in the order of their text.</summary>
    [SuppressMessage("Security", "CA2100", Justification = "The test writes the text.")]
    public async Task<List<string>> RunAsync(string sql)
    {
        _notices.Clear();
        using var deadline = ChildProcess.Deadline();
        await using var command = new NpgsqlCommand(sql, _connection) { AllResultTypesAreUnknown = true };
        await using var reader = await command.ExecuteReaderAsync(deadline.Token);
        var rows = new List<string>();
        do
        {
            while (await reader.ReadAsync(deadline.Token))
                rows.Add(string.Join('|', Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue)));
        }
        while (await reader.NextResultAsync(deadline.Token));
        return [.. rows.Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns the error of a statement with its hint.</summary>
    public async Task<string> FailsAsync(string sql)
    {
        var error = await Assert.ThrowsAsync<PostgresException>(() => RunAsync(sql));
        return $"{error.MessageText}. {error.Hint}";
    }

    public ValueTask DisposeAsync() => _connection.DisposeAsync();
}
