using System.Globalization;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>
/// Notices a walsender that has stopped responding, as <c>wal_receiver_timeout</c> does in PostgreSQL's subscribers.
/// TCP keep-alive cannot, because a kernel or a proxy responds to it. Only time in which the reader waits counts.
/// </summary>
internal sealed class SilenceWatch(ReplicationConnection connection, TimeSpan timeout)
{
    private const int MinAutomaticMs = 60_000;
    private const int PipelineMs = 30_000;
    private const int TicksPerTimeout = 20;
    private int _needsReply;

    /// <summary>Chooses the timeout and gives it to the walsender too: while that is busy with changes that it does
    /// not send, it reads our requests only each half of its wal_sender_timeout. Zero means no limit.</summary>
    public static async Task<TimeSpan> NegotiateTimeoutAsync(
        ReplicationConnection connection, CancellationToken cancellation)
    {
        var rows = await connection.QueryAsync(
            "SELECT setting FROM pg_settings WHERE name = 'wal_sender_timeout'", cancellation);
        var servers = int.Parse(rows[0][0]!, CultureInfo.InvariantCulture);
        var automatic = connection.Endpoint.HasJournal && servers <= MinAutomaticMs
            ? PipelineMs : Math.Max(servers, MinAutomaticMs);
        var ours = connection.Endpoint.ReceiveTimeoutMs is >= 0 and var set ? set : automatic;
        if (ours != servers && servers != 0)
            await connection.QueryAsync($"SET wal_sender_timeout = {ours}", cancellation);
        return TimeSpan.FromMilliseconds(ours);
    }

    /// <summary>Whether the next status message must request a reply; true once for each silence.</summary>
    public bool TakeReplyRequest() => Interlocked.Exchange(ref _needsReply, 0) == 1;

    /// <summary>Runs until cancelled, or until it has aborted the connection. It counts ticks instead of reading the
    /// clock, so that a pause of this process does not count as the server's silence.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        if (timeout == TimeSpan.Zero)
            return;
        using var timer = new PeriodicTimer(
            TimeSpan.FromMilliseconds(Math.Max(1, timeout.TotalMilliseconds / TicksPerTimeout)));
        long? before = null;
        for (var silent = 0; silent < TicksPerTimeout;)
        {
            await timer.WaitForNextTickAsync(cancellation);
            var read = connection.Input.PendingRead;
            silent = read is not null && read == before ? silent + 1 : 0;
            before = read;
            if (silent == TicksPerTimeout / 4)
                Volatile.Write(ref _needsReply, 1);
        }
        connection.Abort(new TimeoutException(string.Create(CultureInfo.InvariantCulture,
            $"PostgreSQL at {connection.Endpoint.Address} sent nothing on the replication connection for "
            + $"{timeout.TotalSeconds} s, although a reply was requested (database.receive.timeout.ms)")));
    }
}
