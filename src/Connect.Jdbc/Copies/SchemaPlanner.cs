using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Pipelines;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Plans and checks the target's copy of each selected table. It changes nothing. Single use.</summary>
internal sealed class SchemaPlanner(Catalog source, Catalog target, TableSelection selection)
{
    private readonly SchemaPlan _plan = new();
    private readonly List<TableDefinition> _created = [];
    private readonly List<TableDefinition> _indexed = [];
    private readonly Dictionary<string, List<string>> _masked = [];

    public async Task<SchemaPlan> PlanAsync(CancellationToken cancellation)
    {
        var all = await source.TablesAsync(cancellation);
        var existing = (await target.TablesAsync(cancellation)).ToDictionary(table => table.Name);
        _plan.AllTables.AddRange(all.Select(table => table.FullName));
        foreach (var table in all.Where(table => selection.Includes(table.FullName)))
        {
            _plan.Tables.Add(table.FullName);
            _plan.EstimatedRows += table.EstimatedRows;
            _plan.TableRows[table.FullName] = table.EstimatedRows;
            var columns = (await source.Database.DescribeAsync(table.Name, cancellation))?.Columns ?? [];
            CheckSource(table, columns);
            if (existing.TryGetValue(table.Name, out var found))
                await CheckExistingAsync(table, columns, found, cancellation);
            else
                _created.Add(table);
        }

        _plan.Before.AddRange(await source.PrerequisitesAsync(_created, target, cancellation));
        _plan.Before.AddRange(_created.SelectMany(table => table.Create));
        PlanParts([.. _created, .. _indexed]);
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

    private void CheckSource(TableDefinition table, IReadOnlyList<Column> columns)
    {
        var (name, exclude) = (table.FullName, $"leave it out with --exclude {table.FullName}");
        _plan.Columns.AddRange(columns.Select(column => $"{name}.{column.Name}"));
        if (table.Obstacle is not null)
            Refuse("table_not_supported", $"table {name} {table.Obstacle}, so it cannot be copied", exclude);
        else if (table.Key.Count == 0)
            Refuse("table_without_key", $"table {name} has no primary key, or only a deferrable one, so its changes "
                + "cannot be applied",
                $"ALTER TABLE {source.Database.Dialect.Quote(table.Name)} ADD PRIMARY KEY (...); or {exclude}");
        var masked = columns.Where(column => selection.Masks(name, column.Name)).ToList();
        _masked[name] = masked.ConvertAll(column => column.Name);
        foreach (var column in masked)
        {
            var holdsMask = column is { Kind: LogicalKind.String, KeepsType: false, Logical.Subtype: null }
                && !(column.Logical.Length < TableSelection.MaskLength);
            if (!holdsMask || table.Key.Contains(column.Name))
                Refuse("mask_not_possible", $"{name}.{column.Name} cannot be masked: it is "
                    + (holdsMask ? "part of the key"
                        : $"not plain text that can hold {TableSelection.MaskLength} stars"),
                    $"mask another column, or {exclude}");
        }
    }

    private async Task CheckExistingAsync(
        TableDefinition table, IReadOnlyList<Column> columns, TableDefinition found, CancellationToken cancellation)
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
        if (await database.QueryAsync($"SELECT 1 FROM {quoted} LIMIT 1", cancellation) is [_])
            Refuse("target_not_empty", $"the target's table {table.Name} has rows", $"empty it, {drop}");
        foreach (var difference in Differences(columns, copy))
            Refuse("column_differs", difference, $"alter the table, {drop}");
        if (table.Key.Count > 0 && !copy.IsUniqueKey(table.Key))
            Refuse("key_differs", $"the target's table {table.Name} lacks the source's key",
                $"ALTER TABLE {quoted} ADD PRIMARY KEY "
                + $"({string.Join(", ", table.Key.Select(database.Dialect.Quote))});");
        if (await database.ReactionsAsync(table.Name, cancellation) is [var reaction, ..])
            Refuse("target_trigger", $"the target's {reaction.Name} would act on rows that have passed the source's "
                + "triggers", "drop it, and create it again after the cutover");

        // An interrupted attempt leaves tables that are just as they would be created.
        if (found.Parts.Count == 0 && found.Create.SequenceEqual(table.Create))
            _indexed.Add(table);
    }

    /// <summary>Foreign keys come last, because they need the unique indexes of other tables.</summary>
    private void PlanParts(List<TableDefinition> tables)
    {
        var omitted = new List<string>();
        foreach (var (table, part) in tables.SelectMany(table => table.Parts, (table, part) => (table, part))
            .OrderBy(pair => pair.part.References is not null))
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
