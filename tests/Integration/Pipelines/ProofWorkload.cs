using System.Data.Common;

namespace Millrace.Integration.Pipelines;

/// <summary>
/// Writes transfers between accounts, and changes a table of the sample with each. A reader of the target checks that
/// it never sees a part of one. Both connect again after their database was killed.
/// </summary>
/// <param name="touch">The statement on the sample, in which {0} is a number that grows.</param>
internal sealed class ProofWorkload(ProofDatabase source, ProofDatabase target, string touch) : IAsyncDisposable
{
    public static readonly string Schema = $"""
        CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL);
        CREATE TABLE transfers (id int PRIMARY KEY);
        CREATE TABLE entries (transfer int, side int, PRIMARY KEY (transfer, side),
          FOREIGN KEY (transfer) REFERENCES transfers (id));
        INSERT INTO accounts VALUES {string.Join(", ", Enumerable.Range(0, 20).Select(id => $"({id}, 100)"))};
        """;

    private const string Invariants = "SELECT (SELECT SUM(balance) FROM accounts), (SELECT COUNT(*) FROM entries "
        + "WHERE transfer NOT IN (SELECT id FROM transfers)), (SELECT COUNT(*) FROM entries) "
        + "- 2 * (SELECT COUNT(*) FROM transfers), (SELECT COALESCE(MAX(id), 0) FROM transfers)";

    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _running = [];
    private volatile int _written;
    private volatile int _seen;

    /// <summary>The number of the last transfer that was begun.</summary>
    public int Written => _written;

    /// <summary>The last transfer that the reader has seen.</summary>
    public int Seen => _seen;

    public int Reads { get; private set; }

    public bool HasFailed => _running.Exists(task => task.IsFaulted);

    public void StartWriting() => _running.Add(RepeatAsync(source, WriteAsync));

    /// <summary>The initial copy has no order between tables, so this starts after it.</summary>
    public void StartReading() => _running.Add(RepeatAsync(target, ReadAsync));

    /// <summary>Throws if the reader has seen a part of a transaction.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task WriteAsync(DbConnection connection)
    {
        var n = ++_written;
        await ProofDatabase.QueryAsync(connection, $"""
            BEGIN; UPDATE accounts SET balance = balance - {n % 7} WHERE id = {n % 20};
            INSERT INTO transfers (id) VALUES ({n}); INSERT INTO entries (transfer, side) VALUES ({n}, 0), ({n}, 1);
            {touch.Replace("{0}", $"{n}", StringComparison.Ordinal)};
            DELETE FROM entries WHERE transfer = {n - 50}; DELETE FROM transfers WHERE id = {n - 50};
            UPDATE accounts SET balance = balance + {n % 7} WHERE id = {n * 3 % 19}; COMMIT
            """);
    }

    private async Task ReadAsync(DbConnection connection)
    {
        var row = (await ProofDatabase.QueryAsync(connection, Invariants))[0];
        Assert.StartsWith("2000|0|0|", row);
        _seen = int.Parse(row.Split('|')[^1], System.Globalization.CultureInfo.InvariantCulture);
        Reads++;
    }

    private async Task RepeatAsync(ProofDatabase database, Func<DbConnection, Task> step)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!_stop.IsCancellationRequested && await pace.WaitForNextTickAsync())
        {
            try
            {
                await using var connection = await database.OpenAsync();
                while (!_stop.IsCancellationRequested && await pace.WaitForNextTickAsync())
                    await step(connection);
            }
            catch (Exception e) when (e is DbException or IOException or System.Net.Sockets.SocketException)
            {
                // The database was killed. If the statement itself is wrong, the proof sees no progress.
            }
        }
    }
}
