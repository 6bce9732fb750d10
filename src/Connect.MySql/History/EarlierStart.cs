using Millrace.Connect.Cdc.Model;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.History;

/// <summary>Finds a first position before the binlog's end, and the tables' definitions there.</summary>
internal sealed class EarlierStart(Server server, MySqlTypes types)
{
    private readonly CatalogReader _reader = new(server);

    /// <param name="time">The earliest commit to publish; null for the beginning of the binlog.</param>
    /// <param name="cancellation">Cancels the search.</param>
    /// <exception cref="ConnectorException">The binlog does not cover the time.</exception>
    public async Task<FirstStart> FindAsync(DateTimeOffset? time, CancellationToken cancellation)
    {
        if (time > DateTimeOffset.UtcNow)
            throw new ConnectorException($"{MySqlProperties.StartTime} is in the future", "give an earlier time");
        var file = (await server.QueryAsync("SHOW BINARY LOGS", cancellation))[0][0]!;
        var position = new BinlogPosition(file, 4) { Server = server.Identity };
        var catalog = _reader.NewCatalog();
        await _reader.CompleteAsync(catalog, position, cancellation);
        if (file.EndsWith(".000001", StringComparison.Ordinal))
        {
            // Nothing has been purged, so CREATE ... IF NOT EXISTS is taken to create its object, as Debezium does.
            catalog.Apply(
                new DropTables([.. catalog.Tables.Where(CatalogReader.IsChangedLater).Select(it => it.Name)]));
            catalog.IsComplete = true;
        }
        if (time is { } first)
            position = await AdvanceAsync(catalog, position, first, cancellation);
        return new FirstStart(position, SchemaHistory.Of(catalog, _reader.Scope));
    }

    /// <summary>MariaDB logs times in whole seconds, so there the time's whole second counts.</summary>
    private static bool IsAtOrAfter(BinlogEvent gtid, DateTimeOffset time) => gtid.CommitMicros > 0
        ? gtid.CommitMicros >= (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond
        : gtid.Timestamp >= time.ToUnixTimeSeconds();

    private static Statement Certain(Statement statement, BinlogEvent query) =>
        query.UsesTemporaryTable && statement is AlterTable or RenameTables
            ? new UnreadableStatement(statement.Tables, "it may concern a temporary table") : statement;

    /// <summary>Applies the DDL before the time, and returns the start of the first transaction from then on.</summary>
    private async Task<BinlogPosition> AdvanceAsync(
        Catalog catalog, BinlogPosition start, DateTimeOffset time, CancellationToken cancellation)
    {
        var end = await server.EndAsync(cancellation);
        var (position, isFirst) = (end, true);
        await foreach (var next in server.ScanAsync(start, cancellation))
        {
            if (isFirst && next.Timestamp > time.ToUnixTimeSeconds())
                throw new ConnectorException($"{MySqlProperties.StartTime} is before the binlog, which begins at "
                    + $"{DateTimeOffset.FromUnixTimeSeconds(next.Timestamp):yyyy-MM-ddTHH:mm:ssZ}",
                    "give a later time, or remove it and use snapshot.mode=initial or never");
            isFirst &= next.Timestamp == 0;
            if (!end.IsAtOrAfter(next.File, next.End))
                break;
            if (next.Kind == EventKind.PreviousGtids && server.HasGtids && start.Gtids is null)
                start = start with { Gtids = new GtidHistory(next.Gtids.Clone()) };
            if (next.Kind == EventKind.Gtid && IsAtOrAfter(next, time))
            {
                position = start with { File = next.File, Offset = next.Start };
                break;
            }
            if (next.Kind == EventKind.Gtid)
                start = start with { Gtids = next.Gtid is { } gtid ? start.Gtids?.With(gtid) : null };
            else if (next.Kind == EventKind.Query && !next.Sql.Span.SequenceEqual("BEGIN"u8))
                catalog.Apply(Certain((await server.ParseAsync(next, cancellation)).Statement, next));
        }
        foreach (var table in catalog.Tables.ToList())
            catalog.Put(table with { Columns = await types.AsStoredAsync(table.Columns, cancellation) });
        return position;
    }
}
