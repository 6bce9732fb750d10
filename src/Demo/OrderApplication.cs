using System.Diagnostics;

namespace Millrace.Demo;

/// <summary>
/// The order-taking application: several writers, each with a connection, at a given total rate.
/// 1. A transaction counts when its COMMIT was acknowledged.
/// 2. If the response to a COMMIT is lost, the writer queries the outcome before it continues.
/// </summary>
/// <param name="lastId">The highest id of an order or a customer that an earlier run has left.</param>
internal sealed class OrderApplication(IShopDatabase database, int rate, long lastId = 0)
{
    private const int Writers = 8;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    /// <summary>Writers make up for at most this much delay.</summary>
    private static readonly TimeSpan MaxCatchUp = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, long> _changes = Shop.Tables.ToDictionary(table => table, _ => 0L);
    private readonly OrderBook[] _books =
        [.. Enumerable.Range(0, Writers).Select(it => new OrderBook(it, Writers, lastId))];
    private readonly long[] _lastNumbers = new long[Writers];
    private volatile bool _isStopping;
    private Task _running = Task.CompletedTask;
    private long _committed;
    private long _rolledBack;
    private long _interrupted;
    private long _inDoubt;

    public long Committed => Interlocked.Read(ref _committed);

    public long RolledBack => Interlocked.Read(ref _rolledBack);

    /// <summary>Transactions that a crash of the database ended before their COMMIT.</summary>
    public long Interrupted => Interlocked.Read(ref _interrupted);

    /// <summary>COMMITs whose response was lost, and whose outcome was queried.</summary>
    public long InDoubt => Interlocked.Read(ref _inDoubt);

    public bool HasFailed => _running.IsFaulted;

    /// <summary>Row changes of the committed transactions.</summary>
    public long ChangesIn(IEnumerable<string> tables)
    {
        lock (_changes)
            return tables.Sum(table => _changes[table]);
    }

    /// <summary>After a stop, the writers continue with their orders and ids.</summary>
    public void Start(CancellationToken cancelled)
    {
        _isStopping = false;
        _running = Task.WhenAll(Enumerable.Range(0, Writers)
            .Select(writer => Task.Run(() => WriteAsync(writer, cancelled), cancelled)));
    }

    /// <summary>Returns when the last transaction of each writer is settled.</summary>
    public async Task StopAsync()
    {
        _isStopping = true;
        await _running;
    }

    public async Task ThrowIfFailedAsync()
    {
        if (HasFailed)
            await _running;
    }

    private async Task WriteAsync(int writer, CancellationToken cancelled)
    {
        var book = _books[writer];
        var period = TimeSpan.FromSeconds((double)Writers / rate);
        var clock = Stopwatch.StartNew();
        var due = period * ((double)writer / Writers);
        IShopSession? connection = null;
        try
        {
            while (!_isStopping)
            {
                connection = await ExecuteAsync(connection, writer, ++_lastNumbers[writer], book.Next(), cancelled);
                due = Later(due + period, clock.Elapsed - MaxCatchUp);
                if (due > clock.Elapsed)
                    await Task.Delay(due - clock.Elapsed, cancelled);
            }
        }
        finally
        {
            if (connection is not null)
                await connection.DisposeAsync();
        }
    }

    /// <summary>Executes one transaction, and returns the connection for the next.</summary>
    private async Task<IShopSession> ExecuteAsync(IShopSession? connection, int writer, long number,
        ShopTransaction transaction, CancellationToken cancelled)
    {
        connection ??= await ConnectAsync(cancelled);
        var isCommitting = false;
        var changes = new Dictionary<string, int>();
        try
        {
            changes = await connection.ExecuteAsync(writer, number, transaction, cancelled);
            if (transaction.IsRolledBack)
            {
                await connection.RollbackAsync(cancelled);
                Interlocked.Increment(ref _rolledBack);
                return connection;
            }

            isCommitting = true;
            await connection.CommitAsync(cancelled);
            Count(transaction, changes);
            return connection;
        }
        catch (Exception e) when (database.IsOutage(e) && !cancelled.IsCancellationRequested)
        {
            await connection.DisposeAsync();
        }

        connection = await ConnectAsync(cancelled);
        if (isCommitting)
            Interlocked.Increment(ref _inDoubt);
        if (isCommitting && await connection.ProgressAsync(writer, cancelled) == number)
            Count(transaction, changes);
        else
            Interlocked.Increment(ref _interrupted);
        return connection;
    }

    private void Count(ShopTransaction transaction, Dictionary<string, int> changes)
    {
        transaction.OnCommitted();
        Interlocked.Increment(ref _committed);
        lock (_changes)
        {
            foreach (var (table, count) in changes)
                _changes[table] += count;
        }
    }

    private async Task<IShopSession> ConnectAsync(CancellationToken cancelled)
    {
        while (true)
        {
            try
            {
                return await database.OpenSessionAsync(cancelled);
            }
            catch (Exception e) when (database.IsOutage(e) && !cancelled.IsCancellationRequested)
            {
                await Task.Delay(RetryPause, cancelled);
            }
        }
    }

    private static TimeSpan Later(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
