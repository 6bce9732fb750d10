using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Servers;

/// <summary>
/// The servers write a transaction to the binlog before queries can see it, and with semisynchronous replication long
/// before. A query whose rows follow that transaction in a topic must wait for it.
/// </summary>
internal static class Visibility
{
    public const string OwnedGtids = "SELECT @@GLOBAL.gtid_owned";
    public const string AnonymousCommits = "SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'";

    private const string SnapshotStatus = "SHOW SESSION STATUS LIKE 'binlog_snapshot_%'";
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// Waits until new queries see every transaction before the position. Returns false if that cannot be shown: MySQL
    /// without GTIDs only counts the commits in progress, and a busy server may always have some.
    /// </summary>
    /// <exception cref="TimeoutException">The transactions are still not visible after a minute.</exception>
    public static async Task<bool> WaitAsync(Server server, BinlogPosition position, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < 12_000; attempt++)
        {
            if (await IsVisibleAsync(server, position, cancellation))
                return true;
            if (attempt == 20 && !server.IsMariaDb && !server.UsesGtids(position))
                return false;
            await Task.Delay(Pause, cancellation);
        }
        throw new TimeoutException($"queries do not see the transactions before {position} yet");
    }

    /// <summary>Whether every transaction in MySQL's binlog has finished its commit.</summary>
    public static async Task<bool> IsQuietAsync(Server server, CancellationToken cancellation) =>
        await server.ScalarAsync(OwnedGtids, cancellation) is ""
        && await server.QueryAsync(AnonymousCommits, cancellation) is [[_, "0"]];

    /// <summary>
    /// MariaDB's positions of sessions' consistent snapshots. While any other session runs SHOW STATUS, the server can
    /// report that one's position. So the sessions take turns, and each repeats its query until the results agree.
    /// </summary>
    public static async Task<List<(string File, long Offset)>> SnapshotsOfAsync(
        IEnumerable<ServerConnection> sessions, CancellationToken cancellation)
    {
        const int EqualResults = 4;
        var places = new List<(string File, long Offset)>();
        foreach (var session in sessions)
        {
            var last = (File: "", Offset: 0L);
            for (var equal = 0; equal < EqualResults;)
            {
                var place = SnapshotOf(await session.QueryAsync(SnapshotStatus, cancellation));
                equal = place == last ? equal + 1 : 1;
                last = place;
            }
            places.Add(last);
        }
        return places;
    }

    private static (string File, long Offset) SnapshotOf(List<string?[]> status)
    {
        var values = status.ToDictionary(row => row[0]!, row => row[1], StringComparer.OrdinalIgnoreCase);
        return (values["binlog_snapshot_file"]!, Server.Number(values["binlog_snapshot_position"]));
    }

    private static async Task<bool> IsVisibleAsync(
        Server server, BinlogPosition position, CancellationToken cancellation)
    {
        if (server.IsMariaDb && position.Server == server.Identity)
        {
            var (file, offset) = SnapshotOf(await server.QueryAsync(SnapshotStatus, cancellation));
            return new BinlogPosition(file, offset).IsAtOrAfter(position.File, position.Offset);
        }
        if (server.IsMariaDb || server.UsesGtids(position))
        {
            var sources = new GtidSources(server.Context.Config);
            return position.Gtids?.ToSet().Where(sources.Includes)
                .IsSubsetOf((await server.EndAsync(cancellation)).Gtids!.ToSet()) ?? true;
        }
        return await server.QueryAsync(AnonymousCommits, cancellation) is [[_, "0"]];
    }
}
