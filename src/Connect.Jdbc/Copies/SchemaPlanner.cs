using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Pipelines.Control;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Plans and checks the target's copy of each selected table. It changes nothing. Single use.</summary>
internal sealed class SchemaPlanner(Catalog source, Catalog target, DatabasePair pair)
{
    private readonly SchemaPlan _plan = new();
    private readonly List<CatalogTable> _created = [];
    private readonly List<CatalogTable> _indexed = [];
    private readonly Dictionary<string, List<string>> _masked = [];

    public async Task<SchemaPlan> PlanAsync(CancellationToken cancellation)
    {
        // The survey of the source names the tables that cannot be copied.
        var tables = (await CopiedTable.ReadAsync(source, target, pair, cancellation))
            .FindAll(table => table.Source is { Obstacle: null, Key.Count: > 0 });
        var existing = (await target.TablesAsync(cancellation)).ToDictionary(table => table.Name);
        var isTranslated = source.Database.Dialect.Product != target.Database.Dialect.Product;
        var translator = isTranslated ? new TableTranslator(target.Database.Dialect, tables) : null;
        foreach (var table in tables)
        {
            var (name, wanted) = (table.Source.FullName, translator?.Translate(table) ?? table.Source);
            _masked[name] = [.. table.Columns.Select(it => it.Name).Where(it => pair.Selection.Masks(name, it))];
            var found = existing.GetValueOrDefault(table.Name);
            if (!isTranslated && table.Source.Extension is { } extension
                && (found is null || await target.Database.HasRowsAsync(table.Name, cancellation)))
                Refuse("table_not_supported", $"table {name} is created and filled by the extension {extension}",
                    $"leave it out with --exclude {name}, and add your own rows of it to the target");
            else if (found is not null)
                await CheckExistingAsync(wanted, [.. table.Expected(target)], found, cancellation);
            else
                _created.Add(wanted);
        }

        if (_created.Count > 0 && await target.CheckPrivilegesAsync(cancellation) is { } missing)
            _plan.Findings.Add(missing);
        if (translator is null)
            _plan.Before.AddRange(await source.PrerequisitesAsync(_created, target, cancellation));
        else
            CheckTranslation(tables, translator.LeftOut);
        _plan.Before.AddRange(_created.SelectMany(table => table.Create));
        PlanParts([.. _created, .. _indexed]);
        _plan.SourceCascades = tables.SelectMany(it => it.Source.Parts).Count(it => SchemaPlan.HasCascade(it.Sql));
        return _plan;
    }

    /// <summary>Names the columns that a target's table lacks, or has with a type that may change values.</summary>
    public static IEnumerable<string> Differences(IEnumerable<Column> columns, Table copy)
    {
        foreach (var column in columns)
        {
            if (copy.Columns.FirstOrDefault(other => other.Name == column.Name) is not { } other)
                yield return $"the target lacks the column {copy.Name}.{column.Name}, of type {column.Logical}";
            else if (other.Declared != column.Declared
                && (other.Kind == LogicalKind.Other || !other.Logical.Covers(column.Logical)))
                yield return $"{copy.Name}.{column.Name} is {column.Logical} in the source, but {other.Logical} "
                    + "in the target";
        }
    }

    private void CheckTranslation(List<CopiedTable> tables, List<string> leftOut)
    {
        var dialect = target.Database.Dialect;
        foreach (var table in tables)
        {
            foreach (var name in table.Columns.Select(it => it.Name).Prepend(table.Name.Name).Where(IsUnfit))
                Refuse("name_not_possible", $"{dialect.Product} cannot have the name {name} of {table.Source.FullName}",
                    $"rename it, or leave the table out with --exclude {table.Source.FullName}");
        }
        _plan.Findings.AddRange(ColumnCaveats.Of(
            from table in tables
            from column in table.Columns
            where column.Mapped!.Caveat is not null
            select (table.Source.FullName, column.Name, column.Mapped!.Caveat!)));
        _plan.Findings.AddRange(ColumnCaveats.OfGenerated(
            tables.SelectMany(table => table.Omitted, (table, column) => (table.Source.FullName, column))));
        if (leftOut.Count > 0)
            _plan.Findings.Add(new Finding("definition_left_out",
                $"these have no counterpart in {dialect.Product}, and are left out: {string.Join(", ", leftOut)}",
                "add what the target needs of them after the initial copy")
            { Severity = Severity.Hint });

        bool IsUnfit(string name) => !dialect.Fits(name);
    }

    private async Task CheckExistingAsync(
        CatalogTable table, IReadOnlyList<Column> columns, CatalogTable found, CancellationToken cancellation)
    {
        var (database, quoted) = (target.Database, target.Database.Dialect.Quote(table.Name));
        var copy = await database.DescribeAsync(table.Name, cancellation);
        if (copy is null || copy.Denied.Any(right => right.Length > 0))
        {
            Refuse("table_privileges", $"the target's user may not read and write table {table.Name}",
                $"GRANT SELECT, INSERT, UPDATE, DELETE ON {quoted} TO that user;");
            return;
        }
        var drop = $"or drop {quoted} in the target, so that it is created as in the source";
        if (await database.HasRowsAsync(table.Name, cancellation))
            Refuse("target_not_empty", $"the target's table {table.Name} has rows", $"empty it, {drop}");
        foreach (var difference in Differences(columns, copy))
            Refuse("column_differs", difference, $"alter the table, {drop}");
        _plan.Findings.AddRange(await ExistingTable.CheckAsync(database, copy, table.Key, cancellation));

        // An interrupted attempt leaves tables that are just as they would be created.
        var isAsPlanned = source.Database.Dialect.Product == database.Dialect.Product
            ? found.Create.SequenceEqual(table.Create)
            : copy.Columns.Select(Shape).SequenceEqual(columns.Select(Shape));
        if (found.Parts.Count == 0 && isAsPlanned)
            _indexed.Add(table);

        static (string, DataType) Shape(Column column) => (column.Name, column.Logical with { Label = null });
    }

    /// <summary>Foreign keys come last, because they need the unique indexes of other tables.</summary>
    private void PlanParts(List<CatalogTable> tables)
    {
        var omitted = new List<string>();
        foreach (var (table, part) in tables.SelectMany(table => table.Parts, (table, part) => (table, part))
            .OrderBy(it => it.part.References is not null))
        {
            var parent = part.References ?? table.FullName;
            var isPossible = _masked.TryGetValue(parent, out var ofParent) && !(part.Refuses && _masked[table.FullName]
                .Concat(ofParent).Any(column => Regex.IsMatch(part.Sql, $@"(?<!\w){Regex.Escape(column)}(?!\w)")));
            (isPossible ? _plan.After : omitted).Add(part.Sql);
        }
        if (omitted.Count == 0)
            return;
        var problem = "these name a masked column or a table that is not copied, and are left out: "
            + NameList.Of(omitted);
        _plan.Findings.Add(new Finding("constraint_left_out", problem, "none is needed") { Severity = Severity.Hint });
    }

    private void Refuse(string name, string problem, string fix) => _plan.Findings.Add(new Finding(name, problem, fix));
}
