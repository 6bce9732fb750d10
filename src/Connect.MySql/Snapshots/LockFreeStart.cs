using System.Diagnostics;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>The sessions whose snapshots are at a position.</summary>
internal sealed record StartedReaders(BinlogPosition Position, IReadOnlyList<ReadSession> Sessions);

/// <summary>
/// Starts snapshots between two commits of a busy server. A session sends its start together with the queries that
/// prove its position, so a pause that is shorter than a round trip is enough. Later attempts accept fewer sessions.
/// </summary>
internal sealed class LockFreeStart(Server server)
{
    private const string Executed = "SELECT @@GLOBAL.gtid_executed";
    private const int AttemptsPerHalving = 50;
    private const int UnknownCommand = 1047;
    private const int SyntaxError = 1064;
    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns null if the server has no such pause. MariaDB's position lacks its GTIDs.</summary>
    public async Task<StartedReaders?> TryAsync(IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        var earlier = await server.EndAsync(cancellation);
        var elapsed = Stopwatch.StartNew();
        for (var (attempt, needed) = (1, sessions.Count); elapsed.Elapsed < Timeout; attempt++)
        {
            var places = await StartAsync(sessions, cancellation);
            var largest = sessions.Zip(places).Where(it => it.Second is not null)
                .GroupBy(it => it.Second, it => it.First).MaxBy(alike => alike.Count());
            if (largest is { Key: { } place } && largest.Count() >= needed)
            {
                var at = place.Gtids is { } gtids ? await server.LocateAsync(gtids, earlier.ByOffset, cancellation)
                    : server.At(place.File, place.Offset, null);
                return new StartedReaders(at, [.. largest]);
            }
            if (attempt % AttemptsPerHalving == 0 || elapsed.Elapsed > Timeout / 2)
                needed = (needed + 1) / 2;
            await Task.Delay(Backoff, cancellation);
        }
        return null;
    }

    /// <summary>Returns what each session sees; null where that is not known.</summary>
    private async Task<Place?[]> StartAsync(IReadOnlyList<ReadSession> sessions, CancellationToken cancellation)
    {
        if (!server.IsMariaDb)
            return await Task.WhenAll(sessions.Select(session => StartOnMySqlAsync(session, cancellation)));
        await Task.WhenAll(sessions.Select(session => session.StartSnapshotAsync(cancellation)));
        var places = await Visibility.SnapshotsOfAsync(sessions.Select(it => it.Connection), cancellation);
        return [.. places.Select(it => new Place(it.File, it.Offset, Gtids: null))];
    }

    private async Task<Place?> StartOnMySqlAsync(ReadSession session, CancellationToken cancellation)
    {
        try
        {
            return await (server.HasGtids ? ByGtidsAsync(session, cancellation) : ByOffsetAsync(session, cancellation));
        }
        catch (MySqlServerException e) when (e.Code is UnknownCommand or SyntaxError)
        {
            return null; // A proxy may take only one statement at a time.
        }
    }

    /// <summary>A transaction owns its GTID from before it is visible until that GTID counts as executed.</summary>
    private static async Task<Place?> ByGtidsAsync(ReadSession session, CancellationToken cancellation) =>
        await session.StartSnapshotAsync([Executed], [Visibility.OwnedGtids, Executed], cancellation)
            is [[var before], [""], [var after]] && before == after ? new Place("", 0, after) : null;

    /// <summary>All that is in the binlog has finished its commit, and nothing is added.</summary>
    private async Task<Place?> ByOffsetAsync(ReadSession session, CancellationToken cancellation)
    {
        var rows = await session.StartSnapshotAsync(
            [server.StatusSql, Visibility.OwnedGtids, Visibility.AnonymousCommits], [server.StatusSql], cancellation);
        return rows is [[{ } file, var offset, ..] before, [""], [_, "0"], var after] && before.SequenceEqual(after)
            ? new Place(file, Server.Number(offset), Gtids: null) : null;
    }

    /// <summary>What a snapshot sees: the transactions before an offset, or else those of a GTID set.</summary>
    private sealed record Place(string File, long Offset, string? Gtids);
}
