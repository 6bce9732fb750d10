using System.Globalization;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Makes some ranges of a table equal to its stage, in the open transaction and without DDL, so readers see the old
/// rows until the commit. All deletes come before the inserts, so no unique index sees a stale row. Single use.
/// </summary>
internal sealed class TableSwitch(Database database, JournalTable table, TableName name, ICopyProgress progress)
{
    private readonly Refusals _refusals = new(database, isCopying: true);

    /// <inheritdoc cref="Table.HasChildren"/>
    public bool HasChildren { get; init; }

    /// <summary>Whether the stage has only some rows of a table without a key.</summary>
    public bool IsPartial { get; init; }

    public required ExtraRows Extra { get; init; }

    /// <summary>The columns that do not identify a row without a key, because the table lacks their values.</summary>
    public IReadOnlyList<string> AddedColumns { get; init; } = [];

    private long Deleted => Extra.AreKept ? 0 : Extra.Count;

    private Product Product => database.Settings.Url.Product;

    /// <summary>Returns how many rows it has added, replaced or removed.</summary>
    /// <param name="ranges">The conditions for the table's rows that the stage replaces.</param>
    public async Task<long> RunAsync(Stage stage, IEnumerable<string> ranges, CancellationToken cancellation)
    {
        try
        {
            if (database.SwitchSettings is { } settings)
                await RunAsync(settings, cancellation);
            if (stage.Created is not { } staged)
                return await DeleteAsync(ranges, () => Task.FromResult(0L), cancellation);
            var sql = new SwitchSql(database.Dialect, staged);
            if (staged.Key.Count == 0)
                return await (IsPartial ? AddKeylessAsync(stage, staged, sql, cancellation)
                    : ReplaceKeylessAsync(stage, staged, sql, cancellation));
            if (database.AnalyzeStatement(sql.Staged, staged.Key) is { } analyze)
                await RunAsync(analyze, cancellation);
            var extra = ranges.Select(range => $"{range} AND {sql.IsOnlyIn(sql.Table)}");
            var deleted = await DeleteAsync(
                extra, () => CountAsync($"{sql.Staged} WHERE {sql.IsOnlyIn(sql.Staged)}", cancellation), cancellation);
            return deleted + await ReplaceAsync(stage, staged, sql, cancellation);
        }
        catch (ConnectorException e) when (database.IsAboutValues(e))
        {
            throw _refusals.OfBatch([table], e);
        }
    }

    private async Task<long> DeleteAsync(
        IEnumerable<string> conditions, Func<Task<long>> countAdded, CancellationToken cancellation)
    {
        var own = (HasChildren ? "ONLY " : "") + database.Dialect.Quote(name);
        var sets = conditions.Select(it => $"{own} WHERE {it}");
        foreach (var rows in await Extra.ReleaseAsync(name, sets, countAdded, cancellation))
            await RunAsync($"DELETE FROM {rows}", cancellation);
        return Deleted;
    }

    /// <summary>Returns the number of staged rows, of which the table may have had some.</summary>
    private async Task<long> AddKeylessAsync(
        Stage stage, StagedTable staged, SwitchSql sql, CancellationToken cancellation)
    {
        var written = staged.Original.Columns.Where(stage.IsWritten).ToList();
        var missing = new KeylessSql(database.Dialect, Product, staged, written).Missing;
        await RunAsync(sql.InsertFrom(written, missing), cancellation);
        return await CountAsync(sql.Staged, cancellation);
    }

    /// <summary>The stage of a table without a key has all rows, and gets those that are kept.</summary>
    private async Task<long> ReplaceKeylessAsync(
        Stage stage, StagedTable staged, SwitchSql sql, CancellationToken cancellation)
    {
        var written = staged.Original.Columns.Where(stage.IsWritten).ToList();
        var older = written.FindAll(column => !AddedColumns.Contains(column.Name, StringComparer.OrdinalIgnoreCase));
        var extra = new KeylessSql(database.Dialect, Product, staged, older).Extra;
        await Extra.ReleaseAsync(name, [extra], async () => Extra.Count + await CountMissingAsync(), cancellation);
        var names = database.Dialect.Quote(written);
        if (Extra is { AreKept: true, Count: > 0 })
            await RunAsync($"INSERT INTO {sql.Staged} ({names}) SELECT {names} FROM {extra}", cancellation);

        var whole = new KeylessSql(database.Dialect, Product, staged, written);
        if (Deleted > 0 || older.Count < written.Count)
            await RunAsync(whole.DeleteExtra, cancellation);
        var missing = await CountMissingAsync();
        if (missing > 0)
            await RunAsync(sql.InsertFrom(written, whole.Missing), cancellation);
        return Math.Max(Deleted, missing);

        async Task<long> CountMissingAsync() => await CountAsync(sql.Staged, cancellation)
            - await CountAsync(database.Dialect.RowsOf(staged.Original), cancellation);
    }

    private async Task<long> ReplaceAsync(
        Stage stage, StagedTable staged, SwitchSql sql, CancellationToken cancellation)
    {
        var stored = staged.Original.Columns.Where(column => !column.IsComputed).ToList();
        var written = stored.FindAll(stage.IsWritten);
        await RunAsync(sql.DeleteShared(sql.Staged, equal: written), cancellation);
        var count = await CountAsync(sql.Staged, cancellation);
        if (count == 0)
            return 0;
        await Extra.ReleaseReplacedAsync(name, sql.SharedRows, cancellation);
        if (staged.Original.Reactions.Any(reaction => reaction.IsForeignKey))
        {
            // This session cannot turn the foreign keys off, so a delete would be refused or would cascade.
            if (written.Except(staged.Key).Where(column => !column.IsIdentity).ToList() is [_, ..] assigned)
                await RunAsync(sql.Take(sql.Table, assigned), cancellation);
            await RunAsync(sql.Insert(written, sql.IsOnlyIn(sql.Staged)), cancellation);
            return count;
        }
        var hasOwnColumns = written.Count < stored.Count;
        if (hasOwnColumns)
            await RunAsync(sql.Take(sql.Staged, stored.Except(written)), cancellation);
        await RunAsync(sql.DeleteShared(sql.Table, equal: []), cancellation);
        if (hasOwnColumns)
            await InsertAsync(new Insertion(sql, staged.Key, stored, $"{Stage.Replaces} = 1"), cancellation);
        await InsertAsync(new Insertion(sql, staged.Key, written, $"{Stage.Replaces} IS NULL"), cancellation);
        return count;
    }

    private async Task InsertAsync(Insertion rows, CancellationToken cancellation)
    {
        try
        {
            await RunAsync(rows.Sql.Insert(rows.Columns, rows.Condition), cancellation);
        }
        catch (ConnectorException e) when (database.IsAboutValues(e) && database.BisectsInserts)
        {
            var count = await CountAsync($"{rows.Sql.Staged} WHERE {rows.Condition}", cancellation);
            await InsertByHalvesAsync(rows, 0, count, cancellation);
        }
    }

    /// <summary>Finds the row that a constraint of the table refuses.</summary>
    private async Task InsertByHalvesAsync(Insertion rows, long start, long count, CancellationToken cancellation)
    {
        var order = rows.Key.Select(column => $"{rows.Sql.Staged}.{database.Dialect.Quote(column.Name)}");
        var some = $"{rows.Condition} ORDER BY {string.Join(", ", order)} LIMIT {count} OFFSET {start}";
        try
        {
            await RunAsync(rows.Sql.Insert(rows.Columns, some), cancellation);
        }
        catch (ConnectorException e) when (database.IsAboutValues(e) && count > 1)
        {
            await InsertByHalvesAsync(rows, start, count / 2, cancellation);
            await InsertByHalvesAsync(rows, start + count / 2, count - count / 2, cancellation);
        }
        catch (ConnectorException e) when (database.FailureOf(e) is { Kind: FailureKind.Poison } failure && count == 1)
        {
            var texts = string.Join(", ", rows.Key.Select(database.Dialect.AsText));
            var found = await RunAsync($"SELECT {texts} FROM {rows.Sql.Staged} WHERE {some}", cancellation);
            var key = string.Join(", ", rows.Key.Zip(found[0], (column, text) => $"{column.Name}={text}"));
            throw _refusals.Of(table, key, failure.Column, failure.Message, e);
        }
    }

    private async Task<long> CountAsync(string rows, CancellationToken cancellation) =>
        long.Parse((await RunAsync($"SELECT COUNT(*) FROM {rows}", cancellation))[0][0]!, CultureInfo.InvariantCulture);

    private async Task<List<string?[]>> RunAsync(string sql, CancellationToken cancellation)
    {
        var rows = await database.QueryAsync(sql, cancellation);
        progress.Advance(table.FullName, 0);
        return rows;
    }

    /// <summary>The staged rows of a condition, and the columns that the table takes from them.</summary>
    private sealed record Insertion(
        SwitchSql Sql, IReadOnlyList<Column> Key, IReadOnlyList<Column> Columns, string Condition);
}
