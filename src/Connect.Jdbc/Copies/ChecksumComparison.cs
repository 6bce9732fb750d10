using Millrace.Pipelines.Control;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>
/// Compares the tables of two live databases. Each computes a checksum for a range of keys, and only a range that
/// differs is read row by row. A row that differs is a suspect, since its change may be on its way. Single use.
/// </summary>
internal sealed class ChecksumComparison(
    Catalog source, Catalog target, DatabasePair pair, IPipelineFlow flow, bool repairs)
{
    private const int RangeRows = 10_000;

    private readonly List<string> _report = [];
    private readonly List<TableCheck> _tables = [];
    private readonly List<string> _incomparable = [];
    private long _unjudged;

    /// <summary>The target's names of the tables to compare; null for all.</summary>
    public HashSet<string>? Only { get; init; }

    public async Task<Comparison> RunAsync(CancellationToken cancellation)
    {
        var suspects = new SuspectRows(flow, repairs, _report.Add);
        var tables = await CopiedTable.ReadAsync(source, target, pair, cancellation);
        tables.RemoveAll(table => Only?.Contains(table.Name.Name) == false);
        if (source is PostgresCatalog original && target is PostgresCatalog copy)
            (await original.ChangedTypesAsync(tables.Select(it => it.Source), copy, cancellation)).ForEach(Unjudged);
        foreach (var database in new[] { source.Database, target.Database })
            await database.QueryAsync(ChecksumSql.Of(database).Settings, cancellation);
        foreach (var table in tables)
        {
            try
            {
                if (await CheckOfAsync(table, cancellation) is not { } check)
                    continue;
                await CompareAsync(check, suspects, cancellation);
                _tables.Add(check);
            }
            catch (ConnectorException refused)
            {
                Unjudged($"{table.Source.FullName}: not compared: {refused.Problem}");
            }
        }

        await suspects.SettleAsync(cancellation);
        _report.AddRange(_tables.Select(table => $"{table}"));
        if (source.Database.Dialect.Product == target.Database.Dialect.Product)
            _report.AddRange(MissingParts(tables, await target.TablesAsync(cancellation)));
        if (_incomparable.Count > 0)
            _report.Add($"note: checksums cannot compare {string.Join(", ", _incomparable)}, so each row is read");
        return new Comparison(_unjudged + _tables.Sum(table => table.Different), _report, _incomparable.Count == 0);
    }

    /// <summary>A server may print an equal constraint otherwise, so only a table with fewer of them counts.</summary>
    private static IEnumerable<string> MissingParts(List<CopiedTable> tables, List<CatalogTable> copies) =>
        from table in tables
        join copy in copies on table.Name equals copy.Name
        where copy.Parts.Count < table.Source.Parts.Count
        from sql in table.Source.Parts.Select(part => part.Sql).Except(copy.Parts.Select(part => part.Sql))
        select $"warning: the target lacks {sql}";

    /// <summary>Compares the columns. Returns null if the rows cannot be compared.</summary>
    private async Task<TableCheck?> CheckOfAsync(CopiedTable table, CancellationToken cancellation)
    {
        var (name, key) = (table.Source.FullName, table.Source.Key);
        if (await target.Database.DescribeAsync(table.Name, cancellation) is not { } copy)
        {
            Unjudged($"the target lacks the table {table.Name}");
            return null;
        }
        foreach (var difference in SchemaPlanner.Differences(table.Expected(target), copy))
            Unjudged(difference);
        var shared = table.Columns.FindAll(
            column => copy.Columns.Any(other => other.Name == column.Name) && !pair.Selection.Masks(name, column.Name));
        if (key.Count == 0 || key.Except(shared.Select(column => column.Name)).Any())
        {
            Unjudged($"{name}: not compared: it has no key that the target has too");
            return null;
        }
        var incomparable = shared.FindAll(column => column.Mapped?.IsComparable == false);
        _incomparable.AddRange(incomparable.Select(column => $"{name}.{column.Name}"));
        return incomparable.Exists(column => key.Contains(column.Name)) ? null
            : new TableCheck(source.Database, target.Database, table, copy,
                shared.Except(incomparable).Where(column => !key.Contains(column.Name)));
    }

    /// <summary>The ranges cover all keys of the target too, in whatever order it has them.</summary>
    private static async Task CompareAsync(TableCheck table, SuspectRows suspects, CancellationToken cancellation)
    {
        string[]? after = null;
        do
        {
            var range = new KeyRange(
                after, table.SortsAlike ? await table.Source.BoundAsync(after, RangeRows, cancellation) : null);
            var (own, other) = (table.Source.ChecksumAsync(range, cancellation),
                table.Target.ChecksumAsync(range, cancellation));
            var sums = await Task.WhenAll(own, other);
            table.Rows += sums[0].Rows;
            if (sums[0] != sums[1])
            {
                await CompareRowsAsync(table, range, ofSource: true, suspects, cancellation);
                await CompareRowsAsync(table, range, ofSource: false, suspects, cancellation);
            }
            after = range.UpTo;
        }
        while (after is not null);
    }

    /// <summary>Looks the rows of one side up in the other. Of the target's, only those without a match count.
    /// </summary>
    private static async Task CompareRowsAsync(
        TableCheck table, KeyRange range, bool ofSource, SuspectRows suspects, CancellationToken cancellation)
    {
        var (side, other) = ofSource ? (table.Source, table.Target) : (table.Target, table.Source);
        while (await side.PageAsync(range, SuspectRows.KeysAtOnce, cancellation) is [.., var last] page)
        {
            var matches = await other.FindAsync(page.ConvertAll(row => row.Key), cancellation);
            await suspects.AddAsync(table, page.Where(row => !matches.TryGetValue(row.Id, out var match)
                || (ofSource && side.Differences(row, match).Any())), cancellation);
            if (page.Count < SuspectRows.KeysAtOnce)
                return;
            range = range with { After = last.Key };
        }
    }

    private void Unjudged(string line)
    {
        _report.Add(line);
        _unjudged++;
    }
}
