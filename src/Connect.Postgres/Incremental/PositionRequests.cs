using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>
/// Requests keepalives while a snapshot waits for the stream to advance, because an idle server does not report its
/// position on its own. Runs as its own task; any thread may use it.
/// </summary>
internal sealed class PositionRequests(PostgresEndpoint endpoint)
{
    private const int RequestsPerNudge = 20;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);
    private readonly SemaphoreSlim _wanted = new(0);
    private ulong _awaited;
    private ulong _reached;
    private ulong _marked;

    /// <summary>Whether a snapshot waits for the stream to reach a position, so every keepalive counts.</summary>
    public bool IsWaiting => Volatile.Read(ref _reached) < Volatile.Read(ref _awaited);

    public bool IsMarkAhead => Volatile.Read(ref _reached) < Volatile.Read(ref _marked);

    /// <summary>Requests keepalives until the stream has reached this position.</summary>
    public void Await(Lsn position)
    {
        Volatile.Write(ref _awaited, position.Value);
        _wanted.Release();
    }

    /// <summary>Notes the stream's position.</summary>
    public void Reach(Lsn position) => Volatile.Write(ref _reached, position.Value);

    /// <summary>Makes keepalives count until the stream is at a journal's next mark. False if it is there.</summary>
    public bool TryMark(Lsn position)
    {
        Volatile.Write(ref _marked, position.Value);
        return IsMarkAhead;
    }

    public async Task RunAsync(ReplicationStream stream, CancellationToken cancellation)
    {
        for (var requests = 0; ;)
        {
            if (await _wanted.WaitAsync(IsWaiting ? Interval : Timeout.InfiniteTimeSpan, cancellation))
                requests = 0;
            if (!IsWaiting)
                continue;
            await stream.SendStatusAsync(cancellation, wantsKeepalive: true);

            // The end of the WAL may be in memory only, where the stream cannot read it.
            if (++requests % RequestsPerNudge == 0)
                await NudgeAsync(cancellation);
        }
    }

    /// <summary>
    /// Commits a transaction that only takes an ID, which makes the server flush its WAL up to there.
    /// </summary>
    private async Task NudgeAsync(CancellationToken cancellation)
    {
        await using var sql = await SqlSession.OpenAsync(endpoint, "millrace", 30, cancellation);
        await using var command = new NpgsqlCommand("SELECT pg_current_xact_id()", sql);
        await command.ExecuteNonQueryAsync(cancellation);
    }
}
