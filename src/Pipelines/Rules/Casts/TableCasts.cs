using System.Text;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Casts;

/// <summary>The casts of one table in an analytic target, by its columns' names. Immutable.</summary>
internal sealed record TableCasts(Dictionary<string, ColumnCast> Columns)
{
    public static TableCasts None => new(Columns: []);

    /// <summary>A key keeps its type, and the defaults leave out the types that only a database has.</summary>
    public static TableCasts Of(CastRules rules, TableDefinition? table)
    {
        var casts = None;
        if (table is null)
            return casts;
        foreach (var column in table.Columns.Where(it => !table.Key.Contains(it.Name)))
        {
            var isDefault = rules.RuleOf(table, column)?.Text == CastRules.Defaults;
            if (rules.Of(table, column) is { } cast && (!isDefault || cast.Function != CastFunction.None))
                casts.Columns[column.Name] = cast with { IsOfColumn = false, DropsDefault = false };
        }
        return casts;
    }

    /// <summary>Names a cast that a table cannot have; null if there is none.</summary>
    public static string? ProblemOf(CastRules rules, DescribedTable table)
    {
        if (table.Creation?.After is not { } definition)
            return null;
        var ofKey = definition.Columns.FirstOrDefault(
            it => definition.Key.Contains(it.Name) && rules.Of(definition, it) is { IsOfColumn: true, Type: not null });
        return (ofKey?.Name ?? Of(rules, definition).FindImpossible(table.Row)) is not { } column ? null
            : $"column {definition.FullName}.{column} cannot have its cast in this target";
    }

    public string? FindImpossible(Schema? row) =>
        row?.Fields?.FirstOrDefault(it => Columns.ContainsKey(it.Name) && CastOf(it) is null)?.Name;

    public bool HasSameColumns(TableCasts other) => Columns.Count == other.Columns.Count
        && Columns.All(it => other.Columns.GetValueOrDefault(it.Key) == it.Value);

    /// <summary>Whether a migration leaves stored rows with other values than the rules now give them.</summary>
    public static bool AreOutdatedBy(CastRules rules, Migration migration) => rules.Texts.Count > 0
        && !migration.IsDeparture && !Of(rules, migration.Before).Survive(migration, Of(rules, migration.After));

    /// <summary>Whether the stored rows are still right after a migration, which gives the table other casts.</summary>
    public bool Survive(Migration migration, TableCasts later) =>
        !migration.Added.Any(column => column.IsFilled && later.Columns.ContainsKey(column.Name))
        && migration.Kept.All(it => Columns.GetValueOrDefault(it.Old.Name) is var cast
            && cast == later.Columns.GetValueOrDefault(it.New.Name)
            && (cast is null || ColumnTypes.KeepsValues(it.Old.Type, it.New.Type)));

    public CastRow For(Schema row)
    {
        var fields = row.Fields ?? [];
        var casts = fields.Select(CastOf).ToArray();
        var converted = fields.Zip(casts, (it, cast) => it with { Schema = cast?.To ?? it.Schema });
        return new CastRow(row with { Fields = [.. converted] }, casts);
    }

    public TableDefinition? Define(TableDefinition? table) =>
        table is null ? null : table with { Columns = [.. table.Columns.Select(DefinitionOf)] };

    public DescribedTable Describe(DescribedTable table) =>
        Columns.Count > 0 && table is { Row: { } row, Creation: { } creation }
            ? table with { Row = For(row).Schema, Creation = creation with { After = Define(creation.After) } }
            : table;

    private ColumnDefinition DefinitionOf(ColumnDefinition column) =>
        !Columns.TryGetValue(column.Name, out var cast) ? column : column with
        {
            Cast = cast,
            Type = cast.Type ?? column.Type,
            BaseType = cast.Type is null ? column.BaseType : null,
            NotNull = column.NotNull && !cast.DropsNotNull,
        };

    private FieldCast? CastOf(Field given) =>
        Columns.TryGetValue(given.Name, out var cast) ? FieldCast.Of(cast, given.Schema) : null;
}

/// <param name="Schema">That of the rows after their casts.</param>
/// <param name="Casts">For each field; null where it has none.</param>
internal sealed record CastRow(Schema Schema, FieldCast?[] Casts);
