using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>
/// Follows the sessions that log statements in place of rows: their temporary tables, and the captured tables that
/// they change. Owned by the stream.
/// </summary>
internal sealed class StatementSessions(Server server, StreamTables tables)
{
    private const string Unseen = "statement_session";

    /// <summary>A crash of the server drops temporary tables without a statement, so the set must be bounded.</summary>
    private const int MaxTemporary = 100_000;

    private readonly HashSet<(uint Server, uint Thread, TableName Name)> _temporary = [];
    private StoredPrograms? _programs;

    /// <summary>Returns true for DDL about temporary tables, which may have the names of permanent ones.</summary>
    public bool Follow(Statement statement, BinlogEvent query)
    {
        if (_temporary.Count > MaxTemporary)
            _temporary.Clear();
        if (statement is RowStatement { CreatesTemporary: { } created })
            _temporary.Add(KeyOf(created, query));
        else if (statement is not RowStatement)
            _programs = null;
        var renames = statement switch
        {
            AlterTable alter => [(alter.Name, alter.Edit.NewName ?? alter.Name)],
            TruncateTable truncate => [(truncate.Name, truncate.Name)],
            RenameTables rename => rename.Pairs,
            _ => [],
        };
        var isTemporary = renames.Count > 0;
        foreach (var (from, to) in renames)
        {
            if (query.UsesTemporaryTable && _temporary.Remove(KeyOf(from, query)))
                _temporary.Add(KeyOf(to, query));
            else
                isTemporary = false;
        }
        foreach (var name in (statement as DropTemporaryTables)?.Names ?? [])
            _temporary.Remove(KeyOf(name, query));
        return isTemporary || statement is DropTemporaryTables;
    }

    /// <summary>Returns the captured tables that a statement may have changed.</summary>
    public async Task<List<TableName>> ChangedByAsync(
        RowStatement statement, BinlogEvent query, CancellationToken cancellation)
    {
        if (statement.Tables.Count > 0 && statement.Tables.All(name => CatalogReader.IsSystem(name.Database)))
            return []; // such as the heartbeat of Amazon RDS
        _programs ??= await StoredPrograms.ReadAsync(server, cancellation);
        var reach = new StatementReach(server, tables.Catalog, _programs,
            name => !(statement.Creates && statement.Tables.Contains(name)) && IsTemporary(name, query));
        reach.Add(statement, server.Session("").Stored(query.Database));
        List<TableName> changed =
        [
            .. reach.Tables.Where(name => _programs.View(name) is null && tables.Reader.IsCaptured(name))
                .Union(reach.Databases.SelectMany(tables.Captured)),
        ];
        var context = server.Context;
        if (changed.Count == 0 && reach.Tables.Count + reach.Databases.Count > 0
            && !context.Findings.Current.Any(finding => finding.Name == Unseen))
            context.Findings.Add(MayHide(query), context.Log);
        return changed;
    }

    private static Finding MayHide(BinlogEvent query) => new(Unseen,
        $"a change at {query.Place} is logged as a statement. It names no captured table, but the effects of triggers "
        + "and routines that the connector's user cannot see would be missed",
        "leave binlog_format at ROW in every session, or GRANT TRIGGER on the tables that such sessions write")
    {
        Severity = Severity.Hint,
    };

    /// <summary>
    /// A table that was created before the stream began is known only by the lack of a permanent one.
    /// </summary>
    private bool IsTemporary(TableName name, BinlogEvent query) => query.UsesTemporaryTable
        && (_temporary.Contains(KeyOf(name, query)) || tables.Catalog.IsAbsent(name));

    private (uint, uint, TableName) KeyOf(TableName name, BinlogEvent query) =>
        (query.ServerId, query.ThreadId, tables.Catalog.KeyOf(name));
}
