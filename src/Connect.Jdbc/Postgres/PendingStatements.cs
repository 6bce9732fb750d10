using Npgsql;

namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>
/// Statements that go to the server together, in one round trip. After an error the server skips the rest of them, so a
/// check that must stop a later COMMIT has to be an error. Owned by one call.
/// </summary>
internal sealed class PendingStatements(NpgsqlConnection connection)
{
    private readonly List<NpgsqlBatchCommand> _commands = [];

    /// <summary>A query that fails with a division by zero unless a condition holds.</summary>
    public static string Requiring(string condition) => $"SELECT 1 / ({condition})::int";

    /// <param name="sql">One statement.</param>
    public NpgsqlBatchCommand Add(string sql)
    {
        _commands.Add(new NpgsqlBatchCommand(sql));
        return _commands[^1];
    }

    public void AddRange(IEnumerable<string> statements) =>
        _commands.AddRange(statements.Select(sql => new NpgsqlBatchCommand(sql)));

    public async Task SendAsync(CancellationToken cancellation)
    {
        if (_commands.Count == 0)
            return;
        await using var batch = new NpgsqlBatch(connection);
        _commands.ForEach(batch.BatchCommands.Add);
        _commands.Clear();
        await batch.ExecuteNonQueryAsync(cancellation);
    }
}
