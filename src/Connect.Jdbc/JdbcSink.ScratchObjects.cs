using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Selftests;

namespace Millrace.Connect.Jdbc;

/// <summary>In a selftest, a column with values, an index and a view stand for what a user adds to a table.</summary>
public sealed partial class JdbcSink : IScratchObjects
{
    async Task IScratchObjects.AddObjectsAsync(ScratchTable table, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(table.Config, cancellation);
        foreach (var sql in ScratchObjectsOn(database, table).SelectMany(it => it.Statements))
        {
            if (await database.TryAsync(sql, cancellation) is { } refusal)
                throw new ConnectorException(refusal.Message, $"allow the user to run {sql}", refusal);
        }
    }

    async Task<List<string>> IScratchObjects.FindObjectsAsync(ScratchTable table, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(table.Config, cancellation);
        var found = new List<string>();
        foreach (var added in ScratchObjectsOn(database, table))
        {
            if (await database.QueryAsync(added.Query, cancellation) is [[ScratchTable.Mark]])
                found.Add(added.Kind);
        }
        return found;
    }

    /// <summary>Only PostgreSQL gets a view, which follows a renamed table and goes with the scratch schema.</summary>
    private static IEnumerable<ScratchObject> ScratchObjectsOn(Database database, ScratchTable table)
    {
        const string Mark = ScratchTable.Mark;
        var stored = new Tables(database, _ => { }).NameOf(table.Names);
        var name = database.Dialect.Quote(stored);
        yield return new("column", $"SELECT DISTINCT {Mark} FROM {name}",
            [$"ALTER TABLE {name} ADD {Mark} varchar(20)", $"UPDATE {name} SET {Mark} = '{Mark}'"]);

        var index = database.Settings.Url.Product switch
        {
            Product.Postgres => "pg_index JOIN pg_class c ON c.oid = indexrelid "
                + $"WHERE indrelid = {database.Dialect.Literal(name)}::regclass AND relname = '{Mark}'",
            Product.MySql => "information_schema.statistics WHERE table_schema = DATABASE() "
                + $"AND table_name = {database.Dialect.Literal(stored.Name)} AND index_name = '{Mark}'",
            _ => null,
        };
        if (index is not null)
            yield return new("index", $"SELECT '{Mark}' FROM {index}", [$"CREATE INDEX {Mark} ON {name} ({Mark})"]);
        if (database.Settings.Url.Product != Product.Postgres)
            yield break;
        var view = $"{database.Dialect.Quote(table.Config.Name)}.view_{Mark}";
        yield return new("view", $"SELECT DISTINCT {Mark} FROM {view}",
            [$"CREATE VIEW {view} AS SELECT id, {Mark} FROM {name}"]);
    }

    /// <param name="Query">Returns only the mark while the object is intact.</param>
    /// <param name="Statements">Those that create it.</param>
    private sealed record ScratchObject(string Kind, string Query, string[] Statements);
}
