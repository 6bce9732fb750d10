using Millrace.Base;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>
/// Ends the reads of a view that a migration waits for, because the application's statements queue behind that
/// migration. The snapshot and the other reads continue.
/// </summary>
internal sealed class LockWatch(string id, Action<Notice> log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    /// <summary>Lets a short query finish, because its interruption would end the whole copy.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(100);

    private volatile string? _reason;
    private int _interruptions;

    public int Interruptions => Volatile.Read(ref _interruptions);

    /// <summary>Why reads were ended after an earlier value of <see cref="Interruptions"/>; null if none were.
    /// </summary>
    public string? ReasonSince(int interruptions) => Interruptions == interruptions ? null : _reason;

    /// <summary>Its queries also keep the holder's transaction within <see cref="ViewSessions.IdleLimit"/>.</summary>
    public async Task RunAsync(ReplicationConnection holder, CancellationToken cancellation)
    {
        while (true)
        {
            if (await BlockedAfterAsync(Interval) is not [var process, var table]
                || (await BlockedAfterAsync(Grace)).FirstOrDefault() != process)
                continue;
            var reason = $"the copy was interrupted, because process {process} of the source waited for its lock on "
                + table;
            _reason = reason;
            Interlocked.Increment(ref _interruptions);
            await holder.QueryAsync(ViewSessions.EndBlockingSql(id), cancellation);
            log(reason);
        }

        async Task<string?[]> BlockedAfterAsync(TimeSpan delay)
        {
            await Task.Delay(delay, cancellation);
            return await holder.QueryAsync(ViewSessions.BlockedSql(id), cancellation) is [_, var row] ? row : [];
        }
    }
}
