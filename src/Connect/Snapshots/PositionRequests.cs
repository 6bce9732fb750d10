using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Runtime;
using Npgsql;

namespace Millrace.Connect.Snapshots;

/// <summary>
/// While something waits for the stream to go on, asks the server how far it is: a quiet database says nothing by
/// itself. A task of its own.
/// </summary>
internal sealed class PositionRequests(ReplicationStream stream, PostgresEndpoint endpoint)
{
    private const int AskedBeforeNudge = 20;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);
    private readonly SemaphoreSlim _wanted = new(0);

    /// <summary>For any thread.</summary>
    public void Wake() => _wanted.Release();

    public async Task RunAsync(IIncrementalSnapshot snapshot, CancellationToken cancellation)
    {
        for (var asked = 0; ;)
        {
            if (await _wanted.WaitAsync(snapshot.IsWaiting ? Pause : Timeout.InfiniteTimeSpan, cancellation))
                asked = 0;
            if (!snapshot.IsWaiting)
                continue;
            await stream.SendStatusAsync(cancellation, wantsKeepalive: true);

            // The end of the log may be in memory only, where no stream gets it.
            if (++asked % AskedBeforeNudge == 0)
                await NudgeAsync(cancellation);
        }
    }

    /// <summary>Commits a transaction that did nothing but take an identity: the server writes out its log up to there.
    /// </summary>
    private async Task NudgeAsync(CancellationToken cancellation)
    {
        await using var sql = await SqlSession.OpenAsync(endpoint, "millrace", 30, cancellation);
        await using var command = new NpgsqlCommand("SELECT pg_current_xact_id()", sql);
        await command.ExecuteNonQueryAsync(cancellation);
    }
}
