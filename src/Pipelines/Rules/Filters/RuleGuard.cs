using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Filters;

/// <summary>Stops a pipeline whose source no longer fits its rules, and names the command that continues it.</summary>
internal sealed partial class RuleGuard(TableRules rules, string pipeline)
{
    /// <summary>Returns the filters of a copy's tables in the source's SQL, by the tables' full names.</summary>
    /// <exception cref="TableRefusedException">A table needs the user.</exception>
    public async Task<Dictionary<string, string>> CheckAsync(CopyOrder order, CancellationToken cancellation)
    {
        var filters = new Dictionary<string, string>();
        foreach (var table in order.Tables)
        {
            var name = table.Table.Names.FullName;
            var migrations = MigrationsOf(name, order.Missed);
            foreach (var before in migrations.Select(it => it.Before).OfType<TableDefinition>())
            {
                if (order.View.Tables.Any(other => other.Names.FullName == before.FullName))
                    RequireOwnFilter(before.FullName, name);
                else
                    RequireKept(before.FullName, name);
            }

            if (order.Incomplete.Contains(name) && !migrations.Exists(it => it.Before is null))
                RequireNotRenamed(name, order);
            if (CollisionOf(table.Table.Names) is { } collision)
                throw collision;
            if (ConditionOf(table, migrations) is { } condition)
                filters[name] = condition;
        }

        var linked = !rules.MayBreakCascades ? [] : await order.View.DescribeAsync(
            [.. order.View.Tables.Where(table => order.Current.Contains(table.Names.FullName))], cancellation);
        foreach (var table in linked.Select(it => it.Creation?.Table).OfType<TableDefinition>())
        {
            if (rules.BrokenCascadeOf(table) is { } problem)
                throw Unfit(table.FullName, problem);
        }

        return filters;
    }

    public TableRefusedException? CollisionOf(JournalTable table) => rules.CollisionOf(table) is not { } problem ? null
        : new(table.FullName, problem) { Remedy = Alter("--rename", $"{table.FullName}={table.Name}_2") };

    /// <summary>A rule belongs to a name, and a table must not escape it by taking another.</summary>
    public void RequireKept(string former, string table)
    {
        var (old, now) = (rules.All.GetValueOrDefault(former), rules.All.GetValueOrDefault(table));
        var lost = old switch
        {
            { Where: not null } when now?.Where is null => "row filter",
            { Name: not null } when now?.Name is null => "name for the target",
            { Mode: not null } when now?.Mode is null => "mode",
            _ => null,
        };
        if (lost is not null)
            throw new TableRefusedException(
                table, $"the source has renamed table {former} to {table}, which has no {lost}")
            { Remedy = MoveRules(former, table) };
    }

    /// <summary>The migrations of one table, also under its earlier names.</summary>
    private static List<Migration> MigrationsOf(string table, IReadOnlyList<Migration> missed)
    {
        var found = new List<Migration>();
        foreach (var migration in missed.Reverse())
        {
            var name = found is [var later, ..] ? later.Before?.FullName : table;
            if (name is not null && migration.After?.FullName == name)
                found.Insert(0, migration);
        }

        return found;
    }

    /// <summary>The rules of a name that is in use again cannot move, because its new table would escape them.
    /// </summary>
    private void RequireOwnFilter(string former, string table)
    {
        if (rules.All.GetValueOrDefault(former)?.Where is { } filter && !rules.IsFiltered(table))
            throw new TableRefusedException(table, $"the source has renamed table {former} to {table}, which has no "
                + $"row filter, and another table is now {former}")
            { Remedy = Alter("--where", $"{table}:{filter}") };
    }

    /// <summary>After a gap, nothing tells a renamed table from a dropped and a new one.</summary>
    private void RequireNotRenamed(string table, CopyOrder order)
    {
        var gone = order.Dropped.Select(it => it.FullName).Where(rules.IsFiltered)
            .Except(order.Missed.Where(it => it.After is null).Select(it => it.Table.FullName)).FirstOrDefault();
        if (gone is not null && !rules.IsFiltered(table))
            throw new TableRefusedException(
                table, $"table {gone}, which has a row filter, is gone, and may have been renamed to {table}")
            { Remedy = $"if it was not, remove its filter with --where {gone}: or else " + MoveRules(gone, table) };
    }

    private string? ConditionOf(DescribedTable table, List<Migration> migrations)
    {
        var name = table.Table.Names.FullName;
        try
        {
            return rules.ConditionOf(table);
        }
        catch (ConnectorException unfit)
        {
            throw WithRenamedColumns(name, migrations) is { } text
                ? new(name, unfit.Problem) { Remedy = Alter("--where", $"{name}:{text}") }
                : Unfit(name, unfit.Problem);
        }
    }

    /// <summary>A table's filter with the names that migrations have given its columns; null if they have not.
    /// </summary>
    private string? WithRenamedColumns(string table, List<Migration> migrations)
    {
        var text = rules.All[table].Where ?? "";
        foreach (var column in rules.FilterOf(table)?.Columns.Reverse() ?? [])
        {
            var name = migrations.Aggregate(column, (known, migration) => known with
            {
                Name = migration.Kept.FirstOrDefault(it => known.MayBe(it.Old.Name)).New?.Name ?? known.Name,
            }).Name;
            var written = PlainColumn().IsMatch(name) ? name
                : $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
            if (!column.MayBe(name))
                text = text[..column.Place.Start] + written + text[column.Place.End..];
        }

        return text == rules.All[table].Where ? null : text;
    }

    /// <summary>The command never removes a filter, which would copy the rows that it hides.</summary>
    private TableRefusedException Unfit(string table, string problem) => new(table, problem)
    {
        Remedy = "change or remove the filter with --where. To continue without the table, "
            + Alter("--exclude", CommandOption.PatternOf(table)),
    };

    private Remedy MoveRules(string former, string table) => Alter("--move-rules", $"{former}={table}");

    private Remedy Alter(string option, string value) => "run " + Remedy.Alter(pipeline, option, value);

    [GeneratedRegex(@"\A[a-z_][a-z0-9_]*\z")]
    private static partial Regex PlainColumn();
}
