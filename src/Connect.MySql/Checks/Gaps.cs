using Millrace.Connect.Cdc.Model;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Checks;

/// <summary>Decides whether the server's binlog continues a stored position.</summary>
internal static class Gaps
{
    /// <summary>The server's error for every reason not to send its binlog.</summary>
    public const int CannotSendBinlog = 1236;

    /// <exception cref="IOException">The server is a replica that has not reached the position yet.</exception>
    public static async Task<LogGap?> FindAsync(Server server, BinlogPosition position, CancellationToken cancellation)
    {
        var usesGtids = server.UsesGtids(position);
        if (!usesGtids && position.Server is { } other && other != server.Identity)
            return new LogGap("server_changed", $"the position {position} is in the binlog of the server {other}, and "
                + $"without GTIDs it cannot be found on the server {server.Identity}");
        if (usesGtids && await FindInGtidsAsync(server, position, cancellation) is { } gap)
            return gap;
        if (!usesGtids || position.Server == server.Identity)
        {
            var end = await server.EndAsync(cancellation);
            var file = (await server.QueryAsync("SHOW BINARY LOGS", cancellation)).Find(row => row[0] == position.File);
            if (!end.IsAtOrAfter(position.File, position.Offset) || Server.Number(file?[1]) is > 0 and var size
                && size < position.Offset)
                return new LogGap("binlog_reset", $"the binlog does not reach the position {position}: it was reset, "
                    + "restored from a backup or cut by a crash");
            if (file is null && !usesGtids)
                return new LogGap("binlog_purged", $"the binlog file of the position {position} has been purged");
        }

        // Galera's nodes can share one server_id, although each has binlog files of its own.
        var mayBeOtherNode = usesGtids && server.IsMariaDb && server.Setting("wsrep_on") == "ON";
        if (!mayBeOtherNode && position.Server == server.Identity
            && await FindReplacedFileAsync(server, position, cancellation) is { } replaced)
            return new LogGap("history_changed", $"the binlog file {replaced} is not the one that was read: the "
                + "server was reset, or restored from a disk snapshot or a backup, so the topics differ from its "
                + "tables");
        var mayBeRefused = server.IsMariaDb ? usesGtids : server.HasGtids != (position.Gtids is not null);
        return mayBeRefused ? await TryAsync(server, position, cancellation) : null;
    }

    /// <summary>The gap behind the server's refusal to send more of its binlog; null if a new position cannot help.
    /// </summary>
    public static LogGap? Of(MySqlServerException error)
    {
        if (error.Code != CannotSendBinlog)
            return null;
        if (Mentions("Cannot replicate anonymous", "Cannot replicate GTID"))
            return new LogGap("gtid_mode_changed", "the server does not send the transactions from before gtid_mode "
                + "was changed; it does with gtid_mode=ON_PERMISSIVE or OFF_PERMISSIVE, until the connector has read "
                + $"them. It reports: {error.Message}");
        return !Mentions("truncated", "bogus", "corrupt", "crc", "max_allowed_packet", "impossible position") ? null
            : new LogGap("binlog_damaged", $"the server cannot read its binlog after the position: {error.Message}");

        bool Mentions(params string[] texts) =>
            texts.Any(text => error.Message.Contains(text, StringComparison.OrdinalIgnoreCase));
    }

    private static async Task<string?> FindReplacedFileAsync(
        Server server, BinlogPosition position, CancellationToken cancellation)
    {
        if (position.Mark is { } mark && await IsReplacedAsync(server, mark, cancellation))
            return mark.File;
        return position.LastRead is { } read && await IsReplacedAsync(server, read, cancellation) ? read.File : null;
    }

    /// <summary>In another history, the mark's place can be inside an event or after the end of the file.</summary>
    private static async Task<bool> IsReplacedAsync(Server server, TransactionMark mark, CancellationToken cancellation)
    {
        var digest = new TransactionDigest();
        try
        {
            await foreach (var next in server.ScanAsync(new BinlogPosition(mark.File, mark.Start), cancellation))
            {
                digest.Add(next);
                if (digest.Mark is { } found && (found.Start != mark.Start || found.Length >= mark.Length))
                    return found != mark;
            }

            // A server that shuts down ends the stream early too, and then fails this query.
            await server.StatusAsync(cancellation);
            return true;
        }
        catch (MySqlServerException e) when (e.Code == CannotSendBinlog)
        {
            // A purge or a changed gtid_mode says nothing about the history.
            return Of(e) is { Name: "binlog_damaged" } || e.Message.Contains("> file size", StringComparison.Ordinal);
        }
        catch (ConnectorException e) when (e.InnerException is InvalidDataException or NotSupportedException)
        {
            return true;
        }
    }

    private static async Task<bool> IsReplacedAsync(Server server, HistoryMark mark, CancellationToken cancellation)
    {
        try
        {
            await foreach (var next in server.ScanAsync(new BinlogPosition(mark.File, 4), cancellation))
            {
                if (next.IsFileHeader)
                    return next.Timestamp != mark.CreatedSeconds;
            }
            throw new IOException($"the server ended the binlog stream before the header of {mark.File}");
        }
        catch (MySqlServerException e) when (e.Code == CannotSendBinlog)
        {
            return false; // The file is purged, which is no gap if all its transactions were read.
        }
    }

    private static async Task<LogGap?> FindInGtidsAsync(
        Server server, BinlogPosition position, CancellationToken cancellation)
    {
        var sources = new GtidSources(server.Context.Config);
        var published = position.Gtids!.ToSet();
        var executed = (await server.EndAsync(cancellation)).Gtids!.ToSet();
        if (published.Where(sources.Includes).Except(executed) is { IsEmpty: false } unknown)
        {
            // A restarted server adds nothing by waiting, but a replica or a commit in progress does.
            if (server.IsReadOnly && position.Server != server.Identity)
                throw new IOException($"the replica {server.Endpoint.Host} has not applied {unknown} yet");
            await Task.Delay(TimeSpan.FromSeconds(1), cancellation);
            if (!unknown.IsSubsetOf((await server.EndAsync(cancellation)).Gtids!.ToSet()))
                return new LogGap("transactions_lost", $"the topics have the transactions {unknown}, which the server "
                    + "lacks: a failover lost them, or the server was restored or reset");
        }
        if (server.IsMariaDb)
            return null;
        var purged = GtidSet.Parse(await server.ScalarAsync("SELECT @@gtid_purged", cancellation));
        return purged.Where(sources.Includes).Except(published) is { IsEmpty: false } missed
            ? new LogGap("binlog_purged", $"the transactions {missed} have been purged from the binlog") : null;
    }

    /// <summary>
    /// MariaDB does not list what it has purged, but refuses to start after it. MySQL refuses the first transaction
    /// that does not fit its gtid_mode.
    /// </summary>
    private static async Task<LogGap?> TryAsync(Server server, BinlogPosition position, CancellationToken cancellation)
    {
        try
        {
            await foreach (var next in server.ScanAsync(position, cancellation))
            {
                if (server.IsMariaDb || next.Kind == EventKind.Gtid)
                    break;
            }
            return null;
        }
        catch (MySqlServerException e) when (e.Code == CannotSendBinlog)
        {
            return Of(e) ?? new LogGap(
                e.Message.Contains("purged", StringComparison.Ordinal) ? "binlog_purged" : "transactions_lost",
                $"the binlog does not continue after {position.Gtids?.ToString() ?? position.Describe()}: {e.Message}");
        }
    }
}
