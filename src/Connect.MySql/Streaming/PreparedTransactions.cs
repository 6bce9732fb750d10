using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>
/// The XA transactions between their XA PREPARE and their outcome. Nothing is stored: the rows of a transaction that
/// was prepared before the stream began are found by reading the binlog backwards, one file at a time.
/// </summary>
internal sealed class PreparedTransactions(Server server, Func<TransactionAssembler> newAssembler) : IDisposable
{
    private readonly Dictionary<string, EventSpool> _spools = [];

    public void Add(string id, EventSpool spool)
    {
        Discard(id);
        _spools[id] = spool;
    }

    public void Discard(string id)
    {
        if (_spools.Remove(id, out var spool))
            spool.Dispose();
    }

    /// <summary>Hands over the events of a transaction; null if its XA PREPARE has been purged.</summary>
    /// <param name="id">The transaction.</param>
    /// <param name="commit">The end of its XA COMMIT.</param>
    /// <param name="cancellation">Cancels the search.</param>
    public async Task<EventSpool?> TakeAsync(string id, BinlogPosition commit, CancellationToken cancellation)
    {
        if (_spools.Remove(id, out var known))
            return known;
        var files = (await server.QueryAsync("SHOW BINARY LOGS", cancellation)).Select(row => row[0]!);
        foreach (var file in files.Where(file => commit.IsAtOrAfter(file, 0)).Reverse())
        {
            if (await FindAsync(id, file, commit, cancellation) is { } found)
                return found;
        }
        return null;
    }

    public void Dispose()
    {
        foreach (var spool in _spools.Values)
            spool.Dispose();
    }

    /// <summary>Applications reuse IDs, so the last XA PREPARE before the commit counts.</summary>
    private async Task<EventSpool?> FindAsync(
        string id, string file, BinlogPosition commit, CancellationToken cancellation)
    {
        using var assembler = newAssembler();
        await foreach (var next in server.ScanAsync(new BinlogPosition(file, 4), cancellation))
        {
            if (next.File != file || !commit.IsAtOrAfter(next.File, next.End))
                break;
            var savepoint = await SavepointNames.OfAsync(next, server, cancellation);
            if (assembler.Add(next, savepoint) == Outcome.XaPrepared && assembler.Xa == id)
                Add(id, assembler.TakeSpool());
        }
        return _spools.Remove(id, out var found) ? found : null;
    }
}
