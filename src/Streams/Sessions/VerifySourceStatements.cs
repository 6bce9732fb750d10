using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Streams.Verifying;

namespace Millrace.Streams.Sessions;

/// <summary>VERIFY SOURCE: compares a source's stored tables with its database, at one source commit.</summary>
internal sealed class VerifySourceStatements(SessionContext session, VerifySource statement)
{
    private const int MaxAttempts = 3, MaxShown = 20;

    public async Task<SqlResult> VerifyAsync(Catalog catalog, CancellationToken cancellation)
    {
        var source = catalog.Require(statement.Name);
        if (source.Capture is null || session.Engine.Host.Captures is not { } captures)
            throw new SqlException(SqlState.WrongObjectType,
                $"\"{statement.Name}\" is not a source that was created from a URL", statement.Name.At);
        await session.Permissions.Connectors(statement)
            .RequireLoginAsync(source.Connector, runsOwnText: false, cancellation);
        var beganAt = session.Engine.Host.Time.GetUtcNow();
        if (!await session.Sources.AwaitTablesAsync(source, SourceGoal.Definitions, cancellation))
            throw Undecided("it does not follow its database");
        catalog = session.Engine.Catalog.Current;
        var tables = catalog.TablesOf(source.Name).ToList();
        await session.Permissions.RequireReadAsync(tables.ConvertAll(it => catalog.RelationOf(it)), cancellation);

        await using var database = await captures.OpenRowsAsync(source, cancellation);
        using var store = session.Engine.Host.TemporaryStore();
        List<StoredTable> stored;
        List<string> unmatched;

        // The database can take long, and an open moment keeps what later epochs replace.
        using (var moment = await BeginAsync(database, tables, cancellation))
        {
            var definitions = StoredTables.DefinitionsIn(moment);
            stored = [.. tables.Where(it => definitions.ContainsKey(it.StoreId)).OrderBy(it => it.Name)
                .Select(it => Read(it, definitions[it.StoreId], moment, store, cancellation))];
            unmatched =
            [
                .. database.Tables.Except(definitions.Values.Select(it => it.FullName))
                    .Select(name => $"{name}: the source does not have this table"),
                .. tables.Where(it => !definitions.ContainsKey(it.StoreId))
                    .Select(it => $"{it.Name}: {it.Divergence ?? "it does not follow a table of the database"}"),
            ];
        }

        unmatched.ForEach(session.Notice);
        var results = new List<TableResult>();
        foreach (var table in stored)
            results.Add(await CompareAsync(table, database, cancellation));
        var differs = results.Contains(TableResult.Differs);
        if (differs && await database.HasReadLaterChangesAsync(cancellation))
            throw Undecided("rows differ, but the database kept no snapshot while it was written",
                "Try again when nothing writes to it.");
        var wrong = unmatched.Count + results.Count(it => it != TableResult.Equal);
        if (differs || wrong == 0)
            await Verdicts.StoreAsync(session, source, beganAt, isEqual: !differs, cancellation);
        if (wrong > 0)
            throw new SqlException(
                SqlState.AssertFailure, $"\"{statement.Name}\" differs from its database in {wrong} table(s)");
        session.Inform($"\"{statement.Name}\" equals its database, with {stored.Count} table(s)");
        return new SqlResult("VERIFY SOURCE");
    }

    private static StoredTable Read(
        CatalogEntry table, CapturedTable definition, Moment moment, StateStore store, CancellationToken cancellation)
    {
        var comparison =
            new RowComparison(TableLayouts.RelationOf(definition).Columns, store.Scratch(), roundsFloats: false);
        for (var rows = moment.Rows(table.StoreId); rows.MoveNext(); cancellation.ThrowIfCancellationRequested())
            comparison.Add(rows.Row, rows.Copies);
        return new StoredTable(table.Name, definition, comparison, moment.Count(table.StoreId));
    }

    private async Task<TableResult> CompareAsync(
        StoredTable table, ISourceRows database, CancellationToken cancellation)
    {
        if (await database.ReadAsync(table.Definition, row => table.Rows.Add(row, -1), cancellation) is { } problem)
        {
            session.Notice($"{table.Name}: {problem}");
            return TableResult.Incomplete;
        }
        var (extra, missing) = table.Rows.Count(MaxShown, line => session.Notice($"{table.Name}: {line}"));
        if (extra + missing == 0)
        {
            session.Inform($"{table.Name}: equal, with {table.Count} row(s)");
            return TableResult.Equal;
        }
        session.Notice($"{table.Name}: {extra} of its {table.Count} row(s) are not in the database, "
            + $"and it lacks {missing}");
        return TableResult.Differs;
    }

    private async Task<Moment> BeginAsync(
        ISourceRows database, List<CatalogEntry> tables, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (await database.BeginAsync(tables, cancellation) is { } moment)
                return moment;
        }
        throw Undecided(VerifyStatements.NoMoment, VerifyStatements.NoMomentHint);
    }

    private SqlException Undecided(string reason, string? hint = null) =>
        new(SqlState.NotInPrerequisiteState, $"cannot verify \"{statement.Name}\": {reason}") { Hint = hint };

    private enum TableResult
    {
        Equal,
        Differs,

        /// <summary>A copy would not make it equal either.</summary>
        Incomplete,
    }

    private sealed record StoredTable(string Name, CapturedTable Definition, RowComparison Rows, long Count);
}
