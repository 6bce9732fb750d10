using Millrace.Base;
using Millrace.Connect.Postgres.Sessions;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// A commit is streamed before queries see it, so the catalog can lack the DDL of the transaction that is being
/// published. This waits until it does not. The wait is limited, because the commit may wait for a synchronous standby,
/// which may be this connector. Owned by one task.
/// </summary>
internal sealed class CommitVisibility(NpgsqlConnection sql, Action<Notice> log)
{
    private const int PollMs = 10;
    private const int MaxPolls = 500;

    /// <summary>DDL holds a lock that no change of rows takes, and releases it only after it has become visible.
    /// </summary>
    private const string HoldsDdlLockSql = """
        WITH locks AS MATERIALIZED (SELECT * FROM pg_locks WHERE granted)
        SELECT EXISTS (SELECT FROM locks own JOIN locks ddl USING (virtualtransaction)
            WHERE own.locktype = 'transactionid' AND own.mode = 'ExclusiveLock' AND own.transactionid::text = $1
              AND ddl.locktype IN ('relation', 'object')
              AND ddl.mode NOT IN ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock'))
        """;

    private uint? _awaited;

    /// <summary>Returns when the catalog shows the transaction's DDL, or after the limit.</summary>
    public async Task AwaitDdlAsync(uint transaction, CancellationToken cancellation)
    {
        if (_awaited == transaction)
            return;
        _awaited = transaction;
        if (await IsVisibleAsync(transaction, cancellation) || !await HoldsDdlLockAsync(transaction, cancellation))
            return;
        for (var poll = 0; poll < MaxPolls; poll++)
        {
            if (await IsVisibleAsync(transaction, cancellation))
                return;
            await Task.Delay(PollMs, cancellation);
        }
        log($"transaction {transaction.As("transaction")} may have altered tables, and its commit waits, as for a "
            + $"synchronous standby: events lack the keys, defaults and NOT NULL that it adds until the connector is "
            + $"restarted");
    }

    private async Task<bool> IsVisibleAsync(uint transaction, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand($"SELECT {TransactionSnapshot.Sql}", sql);
        var snapshot = (string?)await command.ExecuteScalarAsync(cancellation) ?? "";
        return TransactionSnapshot.Parse(snapshot).Sees(transaction);
    }

    private async Task<bool> HoldsDdlLockAsync(uint transaction, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(HoldsDdlLockSql, sql);
        command.Parameters.Add(new NpgsqlParameter { Value = $"{transaction}" });
        return await command.ExecuteScalarAsync(cancellation) is true;
    }
}
