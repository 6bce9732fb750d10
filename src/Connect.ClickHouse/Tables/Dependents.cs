using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Pipelines.Sinks;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Tables;

/// <summary>Finds what a user has built on the columns that the source has renamed or dropped.</summary>
internal sealed class Dependents(Session session, Table table, SinkTable wanted)
{
    private string Name => session.Qualified(table.Name);

    /// <summary>The columns' present names, by the former ones that the table still has.</summary>
    public static Dictionary<string, string> RenamesOf(Table table, SinkTable wanted)
    {
        var renames = new Dictionary<string, string>();
        foreach (var (name, formerNames) in wanted.Known?.Renamed ?? [])
        {
            if (table.Find(name) is not null
                || formerNames.LastOrDefault(it => table.Find(it)?.Source is not null) is not { } former)
                continue;
            renames.TryAdd(former, name);
            if (table.Find(SourceColumn.PresencePrefix + former) is not null)
                renames.TryAdd(SourceColumn.PresencePrefix + former, SourceColumn.PresencePrefix + name);
        }
        return renames;
    }

    /// <inheritdoc cref="ISinkTables.ObstacleAsync"/>
    public async Task<Obstacle?> ObstacleAsync(
        List<SourceColumn> columns, bool isInPlace, CancellationToken cancellation)
    {
        var renames = RenamesOf(table, wanted);
        var left = table.All.Where(it => it.Source is not null).Select(it => it.Name)
            .Except(columns.Select(it => it.Name)).ToLookup(wanted.RetainedColumns.Contains);

        // New rows get the type's default in such a column, by which they would expire at once.
        if (left[true].FirstOrDefault(table.ExpiresBy) is { } kept)
            return new($"its TTL uses column {kept}, which the source has dropped",
                $"change that TTL, or run ALTER TABLE {Name} REMOVE TTL");
        if (isInPlace && renames.FirstOrDefault(it => table.RefersTo(it.Key)) is { Key: { } former, Value: var name })
            return new($"its definition uses column {former}, which the source has renamed, and a new table would lack "
                + "what only the target has",
                $"run ALTER TABLE {Name} RENAME COLUMN {Quoted(former)} TO {Quoted(name)}. If ClickHouse refuses, "
                + "create a table with the column's new name, insert all rows, and exchange the two tables");
        var vanishing = isInPlace ? [.. renames.Keys] : left[false].ToList();
        return vanishing is [] ? null : await ObstacleOfViewsAsync(vanishing, cancellation);
    }

    private static bool SelectsAll(List<string> tokens) =>
        tokens.Zip(tokens.Skip(1)).Any(pair => pair is ("SELECT" or "DISTINCT" or "," or ".", "*"));

    private async Task<Obstacle?> ObstacleOfViewsAsync(List<string> columns, CancellationToken cancellation)
    {
        var views = await session.QueryAsync<View>($"""
            SELECT database, name, as_select AS query FROM system.tables
            WHERE engine IN ('View', 'MaterializedView') AND position(as_select, {Literal(table.Name)}) > 0
            """, cancellation);
        foreach (var view in views)
        {
            var tokens = Tokens(view.Query).ConvertAll(token => token is ['`', ..] ? Unquoted(token) : token);
            var readsTable = tokens.Zip(tokens.Skip(1), tokens.Skip(2))
                .Contains((session.DatabaseName, ".", table.Name));
            if (readsTable && columns.Find(column => SelectsAll(tokens) || tokens.Contains(column)) is { } used)
                return new($"your view {view.Name} uses column {used}, which the source has renamed or dropped",
                    $"run DROP VIEW {Quoted(view.Database)}.{Quoted(view.Name)}, and create the view again when the "
                    + "table has its new columns. A materialized view without TO loses its rows, so save those first");
        }
        return null;
    }

    private sealed record View(string Database, string Name, string Query);
}
