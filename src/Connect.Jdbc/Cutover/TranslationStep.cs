using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Postgres.Cutover;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Target;
using Millrace.Pipelines.Cutover;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Cutover;

/// <summary>
/// Names what tables lose in another product, and activates their <see cref="FillTrigger"/>. A table of the user's
/// is judged like any other, because a deleted pipeline may have made it.
/// </summary>
internal sealed class TranslationStep(Database database, CutoverContext context) : ICutoverStep
{
    private SqlDialect Dialect => database.Dialect;

    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation)
    {
        var tables = await new CastColumns(database).ReadAsync(context.Tables, cancellation);
        var active = await ActiveAsync(tables, cancellation);
        var differences = new List<Difference>();
        foreach (var table in tables)
        {
            if (table.Present is not { } present)
                continue;
            differences.AddRange(OfParts(table, present).Concat(OfColumns(table, present, active.Contains(table))));
            differences.AddRange(OfPositions(table, present));
            differences.AddRange(OfLooserTypes(table, present));
            differences.AddRange(OfUnreadableLabels(table, present));
        }
        differences.AddRange(OfCollations(tables));
        foreach (var note in OfChosenTexts(tables))
            context.Report(note);
        return [.. differences, .. await FreeSequences.FindAsync(database, tables, cancellation)];
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        var tables = await new CastColumns(database).ReadAsync(context.Tables, cancellation);
        var sequences = await FreeSequences.FindAsync(database, tables, cancellation);
        foreach (var sql in sequences.Select(sequence => sequence.Statement).OfType<string>())
            await database.QueryAsync(sql, cancellation);
    }

    public async Task ActivateAsync(CancellationToken cancellation)
    {
        var tables = await new CastColumns(database).ReadAsync(context.Tables, cancellation);
        var passive = tables.Except(await ActiveAsync(tables, cancellation));
        foreach (var trigger in passive.Select(it => new FillTrigger(it, Dialect)).Where(it => it.Fills.Count > 0))
        {
            if (await database.TryAsync(trigger.Creation, cancellation) is { } refusal)
                context.Target.Found(new Finding("trigger_refused",
                    $"the target refuses a trigger on {trigger.Table}: {refusal.Message}", "remove the cause"));
            else
                context.Target.Altered(trigger.Creation);
        }
    }

    public async Task DeactivateAsync(CancellationToken cancellation)
    {
        var columns = new CastColumns(database);
        var tables = await columns.ReadAsync(context.Tables, cancellation);
        await columns.RememberAsync(tables, cancellation);
        foreach (var table in await ActiveAsync(tables, cancellation))
        {
            var sql = new FillTrigger(table, Dialect).Removal;
            await database.QueryAsync(sql, cancellation);
            context.Target.Altered(sql);
        }
    }

    private static string NameOf(TranslatedTable table, string member) => $"{table.Creation.Table.FullName}.{member}";

    private static bool HasLabels(ColumnDefinition column) =>
        (column.BaseType ?? column.Type).Split('(')[0] is "enum" or "set";

    /// <summary>A gap is closed once the user has given the column a default, or has added a part of that name.
    /// </summary>
    private static IEnumerable<Difference> OfParts(TranslatedTable table, TableDefinition present)
    {
        foreach (var gap in table.Gaps.Where(gap => gap.Kind == GapKind.Default
            ? present.Find(gap.Name) is { Default: null, IsCounted: false }
            : !present.AllParts.Any(part => part.BareName == gap.Name) && !IsCheckedByType(gap, present)))
        {
            yield return new($"{gap.Kind}".ToLowerInvariant(), NameOf(table, gap.Name),
                $"the target has no counterpart of {gap.Sql.Trim()}")
            {
                ChangesBehavior = gap.Kind != GapKind.Index,
                IsOfFullTextIndex = gap.Sql.Trim().StartsWith("FULLTEXT ", StringComparison.Ordinal),
            };
        }
        foreach (var key in present.AllParts.Where(
            part => part.Parent is not null && part.Sql.EndsWith(" NOT VALID", StringComparison.Ordinal)))
            yield return new("constraint", NameOf(table, key.BareName), "it is NOT VALID: old rows may lack a parent")
            { ChangesBehavior = false };
    }

    /// <summary>MariaDB's json is a text with a check, which a column of a JSON type does not need.</summary>
    private static bool IsCheckedByType(Gap gap, TableDefinition present) => present.Columns.Any(column =>
        (column.BaseType ?? column.Type) is "json" or "jsonb"
        && gap.Sql.EndsWith($" CHECK (json_valid(`{column.Name}`))", StringComparison.OrdinalIgnoreCase));

    /// <summary>An application that has made the target's table expects that table's order.</summary>
    private static IEnumerable<Difference> OfPositions(TranslatedTable table, TableDefinition present)
    {
        var source = table.Creation.Table;
        var (theirs, own) = (Visible(source, present), Visible(present, source));
        if (theirs != own)
            yield return new("column order", source.FullName,
                $"SELECT * and INSERT without a column list use {theirs} in the source, and {own} in the target")
            { ChangesBehavior = !table.Difference.IsUsers };

        static string Visible(TableDefinition one, TableDefinition other) => string.Join(", ",
            from column in one.Columns
            where other.Find(column.Name) is not null && !new MySqlClause(column.Clause).IsInvisible
            select column.Name);
    }

    /// <summary>These are notes, because each write that the source accepts also works in the target.</summary>
    private static IEnumerable<Difference> OfLooserTypes(TranslatedTable table, TableDefinition present)
    {
        foreach (var column in table.Creation.Table.Columns.Where(it => it.Clause is not null))
        {
            if (present.Find(column.Name) is not { Clause: not null } stored)
                continue;
            if (column.Type == "json" && ColumnTypes.IsText(stored.Type) && !ChecksJson(stored))
                yield return Note(column, "it also takes text that is not JSON. To refuse that, give it the type json");
            else if (new MySqlClause(column.Clause).Has(" SRID "))
                yield return Note(column, "its type takes shapes of any SRID");
        }

        static bool ChecksJson(ColumnDefinition column) => new MySqlClause(column.Clause).Has("json_valid(");

        Difference Note(ColumnDefinition column, string detail) =>
            new("column", NameOf(table, column.Name), detail) { ChangesBehavior = false };
    }

    /// <summary>The source's catalog shows a question mark for each character of four bytes in a label.</summary>
    private static IEnumerable<Difference> OfUnreadableLabels(TranslatedTable table, TableDefinition present) =>
        from column in present.Columns
        where column.Clause is not null && column.Type.Contains('?', StringComparison.Ordinal)
        select new Difference("column", NameOf(table, column.Name),
            "a label has a question mark, which may be an emoji in the source. Compare the labels");

    private static bool IsCitext(ColumnDefinition column) => column.Type.Split('.')[^1] == "citext";

    /// <summary>Notes how the types that the user has chosen for texts differ from the source's.</summary>
    private IEnumerable<string> OfChosenTexts(List<TranslatedTable> tables) =>
        from table in tables
        from column in table.Creation.Table.Columns
        where ColumnTypes.IsText(column.Type)
        from note in NotesOfText(table, column)
        group NameOf(table, column.Name) by note into same
        select $"note: {same.Key}: {NameList.Of(same)}";

    private IEnumerable<string> NotesOfText(TranslatedTable table, ColumnDefinition column)
    {
        if (table.Present?.Find(column.Name) is not { } stored)
            yield break;
        var collation = MySqlClause.CollationOf(table.Creation.Table, column);
        if (IsCitext(stored) && Collations.IgnoresAccents(collation))
            yield return "comparisons and unique keys ignore accents only in the source";
        if (IsCitext(stored) && !Collations.IgnoresCase(collation))
            yield return "comparisons and unique keys ignore case only in the target";
        var isLimited = column.Type.Contains('(', StringComparison.Ordinal);
        if (isLimited && (IsCitext(stored) || column.Cast?.Type is not null)
            && Dialect.Parse(stored.Type) is { Kind: LogicalKind.String, Length: null })
            yield return "only the source limits the length of the text";
    }

    /// <summary>One difference names all columns, because nearly every text of MySQL ignores case.</summary>
    private IEnumerable<Difference> OfCollations(List<TranslatedTable> tables)
    {
        var columns = (
            from table in tables
            from column in table.Creation.Table.Columns
            let stored = table.Present?.Find(column.Name)
            where stored is not null && ColumnTypes.IsText(stored.Type) && !HasLabels(column)
            select (Name: NameOf(table, column.Name), Own: CollationOf(table.Creation.Table, column),
                Other: CollationOf(table.Present, stored))).Where(it => it.Own is not null && it.Own != it.Other)
            .ToLookup(it => Collations.IgnoresCase(it.Own) && !Collations.IgnoresCase(it.Other));
        if (columns.Contains(true))
            yield return new(Kinds.Collation, "case-sensitivity", "comparisons and unique keys ignore case only in "
                + $"the source: {NameList.Of(columns[true].Select(it => it.Name))}"
                + (Dialect is PostgresDialect ? ". To keep that, give --cast \"type varchar to citext\"" : ""));
        foreach (var same in columns[false].Where(it => it.Other is not null).GroupBy(it => (it.Own, it.Other)))
            yield return new(Kinds.Collation, $"{same.Key.Own}", $"the target has {same.Key.Other} in its place")
            { ChangesBehavior = false };

        static string? CollationOf(TableDefinition? table, ColumnDefinition column) =>
            IsCitext(column) ? "citext_ci"
            : table is null ? null : MySqlClause.CollationOf(table, column);
    }

    private IEnumerable<Difference> OfColumns(TranslatedTable table, TableDefinition present, bool isActive)
    {
        var trigger = new FillTrigger(table, Dialect);
        if (trigger.Fills.Count > 0 && !isActive)
            yield return new("trigger", NameOf(table, FillTrigger.Name),
                $"only the source fills {string.Join(", ", trigger.Fills.Keys)}")
            { Repair = CutoverRepair.Activate, Statement = trigger.Creation };
        foreach (var column in table.Creation.Table.Columns.Where(it => !trigger.Fills.ContainsKey(it.Name)))
        {
            var (clause, stored) = (new MySqlClause(column.Clause), present.Find(column.Name));
            if ((column.Generated ?? clause.Expression) is { } expression && stored?.Uses is null)
                yield return new("column", NameOf(table, column.Name), $"only the source computes {expression}");
            else if (clause.IsSetOnUpdate && !new MySqlClause(stored?.Clause).IsSetOnUpdate)
                yield return new("column", NameOf(table, column.Name), "only the source sets it ON UPDATE");
            else if (table.Difference.IsUsers && stored is { Default: null, IsCounted: false }
                && table.Difference.Wanted.Find(column.Name)?.Default is not null)
                yield return new("default", NameOf(table, column.Name), Difference.Missing) { ChangesBehavior = false };
            else if (HasLabels(column) && ColumnTypes.IsText(stored?.Type ?? ""))
                yield return new("column", NameOf(table, column.Name), "it takes any text, and is sorted as text")
                { ChangesBehavior = false };
        }
    }

    /// <summary>The tables that have their trigger.</summary>
    private async Task<List<TranslatedTable>> ActiveAsync(List<TranslatedTable> tables, CancellationToken cancellation)
    {
        var rows = tables.Count == 0 || Dialect is not PostgresDialect ? [] : await database.QueryAsync(
            $"SELECT tgrelid FROM pg_trigger WHERE tgname = '{FillTrigger.Name}'", cancellation);
        return tables.FindAll(table => rows.Exists(row => row[0] == table.Present?.Id));
    }
}
