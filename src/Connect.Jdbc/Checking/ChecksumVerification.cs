using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Target;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Verifying;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>Compares a target of PostgreSQL, MySQL or MariaDB with a source that is one too. Single use.</summary>
internal sealed class ChecksumVerification(Database target, ITableScanner source, VerificationPass pass)
{
    private readonly Tables _names = new(target, _ => { });
    private readonly List<JournalTable> _unread = [];
    private readonly List<string> _incomparable = [];

    /// <summary>The source's last refusal for lack of a right.</summary>
    private ConnectorException? _denied;

    /// <summary>Runs the target's queries.</summary>
    public CheckedDatabase Target { get; init; } = CheckedDatabase.Of(target);

    /// <summary>Whether a table so far has columns that checksums cannot compare.</summary>
    public bool HasUnread => _unread.Count > 0;

    /// <inheritdoc cref="IChecksumTarget.CompareAsync"/>
    public async Task<List<JournalTable>> RunAsync(IReadOnlyList<DescribedTable> tables, CancellationToken cancellation)
    {
        await SchemaComparison.ReportAsync(target, tables, pass.ResultOf, cancellation);
        foreach (var result in pass.Tables.Values)
            result.Mismatches = result.Problems;
        var hasChecksums = target.Settings.Url.Product is Product.Postgres or Product.MySql;
        if (!hasChecksums || tables.Any(table => table.Creation is null))
            return [.. tables.Select(table => table.Table.Names)];
        await source.OpenAsync(cancellation);
        if (target.Settings.Url.Product == Product.MySql)
            await target.QueryAsync(ChecksumSql.Of(target).Settings, cancellation);
        using var rows = new RowLookups<CheckedRow, CheckedRow?>(pass.CatchUpAsync);
        foreach (var table in tables)
        {
            var result = pass.ResultOf(table.Table.Names.FullName);
            try
            {
                if (table.Creation?.Table.IsUnlogged == true)
                    result.Lines.Add($"note: {result.Name} is unlogged, so its rows are not compared");
                else if (await PairAsync(table, result, cancellation) is { } pair)
                    await (table.Key.Count > 0 ? new ChecksumRanges(pair, rows, pass).CompareAsync(cancellation)
                        : new ChecksumBuckets(pair, pass).CompareAsync(cancellation));
            }
            catch (ConnectorException refused) when (refused == _denied && table.Key.Count > 0
                && table.Creation?.Table.HasRowSecurity == true)
            {
                // Unlike a query, a scan accepts policies that hide no row.
                if (!_unread.Contains(table.Table.Names))
                    _unread.Add(table.Table.Names);
            }
            catch (ConnectorException refused)
            {
                result.AddProblem($"{result.Name}: not compared: {refused.Problem}");
            }
        }
        await rows.SettleAsync(cancellation);
        if (_incomparable.Count > 0)
            pass.Notes.Add($"note: checksums cannot compare {string.Join(", ", _incomparable)}, so each row is read");
        return _unread;
    }

    /// <summary>Returns null if checksums cannot compare the table's rows.</summary>
    public async Task<CheckedPair?> PairAsync(DescribedTable table, TableResult result, CancellationToken cancellation)
    {
        var names = table.Table.Names;
        if (table.Creation is not { } creation
            || await target.DescribeAsync(_names.NameOf(names), cancellation) is not { } copy)
        {
            result.Problems = Math.Max(result.Problems, 1); // The comparison of the definitions names it.
            return null;
        }
        var key = creation.Table.Key;
        var shared = CopiedColumns.Of(creation, target.Dialect).Select(it => it.Source).Where(it => !it.IsMasked)
            .Join(copy.Columns, own => target.Folded(own.Name), stored => stored.Name,
                (own, stored) => PairedTable.Pair(creation, own, stored, target))
            .ToDictionary(column => column.Source.Name);
        if (!key.All(shared.ContainsKey))
        {
            result.AddProblem($"{names.FullName}: not compared: it has no key that the target has too");
            return null;
        }
        var incomparable = shared.Keys.Where(name => shared[name].Mapped?.IsComparable == false).ToList();
        if (incomparable.Count > 0 && key.Count == 0)
        {
            result.Lines.Add($"warning: {names.FullName} has no key, so these columns are not compared: "
                + string.Join(", ", incomparable));
        }
        else if (incomparable.Count > 0)
        {
            _incomparable.AddRange(incomparable.Select(column => $"{names.FullName}.{column}"));
            _unread.Add(names);
        }
        if (incomparable.Exists(key.Contains))
            return null;
        var columns = key.Union(shared.Keys.Except(incomparable)).Select(name => shared[name]).ToList();
        var forms = columns.Select((it, i) => it.FormAs(isKey: i < key.Count));
        var filter = pass.Plan.Tables.ConditionOf(table);
        return new CheckedPair(result,
            Side(SourceOf(creation), new TableName(names.Schema, names.Name), column => column.Source, filter),
            Side(Target, copy.Name, column => column.Target, rows: null),
            columns.Take(key.Count).All(SortsAlike));

        CheckedTable Side(CheckedDatabase database, TableName name, Func<PairedColumn, Column> side, string? rows) =>
            new(database, name, [.. columns.Select(side).Zip(forms)], key.Count)
            {
                Filter = rows,
                HasChildren = creation.Table.HasChildren && database.Dialect.Product == creation.Product,
            };
    }

    private static bool SortsAlike(PairedColumn key) => key.Mapped is null
        || ((key.Source.Encoded ?? key.Target.Encoded) is null && key.Source.Logical
            is { IsNumeric: true } or { IsTemporal: true } or { Kind: LogicalKind.Bytes or LogicalKind.Uuid });

    private CheckedDatabase SourceOf(Migration creation)
    {
        var dialect = PairedTable.DialectOf(creation);
        return new(dialect, async (sql, cancellation) =>
        {
            try
            {
                return await source.QueryAsync(ChecksumSql.Of(dialect).Settings, sql, cancellation);
            }
            catch (Exception refused) when (source.IsOfOneTable(refused))
            {
                var error =
                    new ConnectorException($"the source refuses a query: {refused.Message}", "verify again", refused);
                if (refused is Npgsql.PostgresException { SqlState: Npgsql.PostgresErrorCodes.InsufficientPrivilege })
                    _denied = error;
                throw error;
            }
        });
    }
}
