using Npgsql;

namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>
/// Statements that go to the server together, in one round trip. After an error the server skips the rest of them, so a
/// check that must stop a later COMMIT has to be an error. Owned by one call.
/// </summary>
/// <param name="prepared">The session's prepared statements, which these join; null to prepare none.</param>
internal sealed class PendingStatements(NpgsqlConnection connection, HashSet<string>? prepared = null)
{
    private readonly List<NpgsqlBatchCommand> _commands = [];
    private bool _plansEachTime;
    private bool _hasUnprepared;

    public NpgsqlConnection Connection => connection;

    public bool IsPrepared => prepared is not null;

    /// <summary>Runs before a statement is prepared, because that waits for the locks of its tables.</summary>
    public string? LockLimit { get; init; }

    /// <summary>Ends when the server has run all that was sent. The connection has no other use until then.</summary>
    public Task Sent { get; private set; } = Task.CompletedTask;

    /// <summary>A query that fails with a division by zero unless a condition holds.</summary>
    public static string Requiring(string condition) => $"SELECT 1 / ({condition})::int";

    /// <param name="sql">One statement.</param>
    public NpgsqlBatchCommand Add(string sql)
    {
        _hasUnprepared |= prepared?.Add(sql) == true;
        _commands.Add(new NpgsqlBatchCommand(sql));
        return _commands[^1];
    }

    public void AddRange(IEnumerable<string> statements)
    {
        foreach (var sql in statements)
            Add(sql);
    }

    /// <summary>Says whether the next prepared statements get a new plan, or keep theirs as they do at first.</summary>
    public void PlanEachTime(bool plansEachTime)
    {
        if (IsPrepared && plansEachTime != _plansEachTime)
            Add($"SET LOCAL plan_cache_mode = {(plansEachTime ? "force_custom_plan" : "force_generic_plan")}");
        _plansEachTime = plansEachTime;
    }

    public async Task SendAsync(CancellationToken cancellation)
    {
        await Sent;
        await ExecuteAsync(cancellation);
    }

    /// <summary>Lets an idle server begin while the caller makes further statements. It must await <see cref="Sent"/>.
    /// </summary>
    public void SendIfIdle(CancellationToken cancellation)
    {
        if (Sent.IsCompletedSuccessfully)
            Sent = ExecuteAsync(cancellation);
    }

    private async Task ExecuteAsync(CancellationToken cancellation)
    {
        if (_commands.Count == 0)
            return;
        await using var batch = new NpgsqlBatch(connection);
        _commands.ForEach(batch.BatchCommands.Add);
        _commands.Clear();
        var lockLimit = _hasUnprepared ? LockLimit : null;
        _hasUnprepared = false;
        if (lockLimit is not null)
        {
            await using var limiting = new NpgsqlCommand(lockLimit, connection);
            await limiting.ExecuteNonQueryAsync(cancellation);
        }
        if (IsPrepared)
            await batch.PrepareAsync(cancellation); // It takes a round trip only for a statement that is new.
        await batch.ExecuteNonQueryAsync(cancellation);
    }
}
