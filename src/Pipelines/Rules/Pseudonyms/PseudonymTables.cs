using Millrace.Connect.Copying;
using Millrace.Pipelines.Definitions;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Gives definitions and schemas the form that a target gets. Pure.
/// Invariant: no result has a hidden column's default, the constant of its old rows, a condition on its values, or a
/// statement that names it.
/// </summary>
internal static class PseudonymTables
{
    private const int HmacDigits = 64;

    public static DescribedTable Apply(this PseudonymRules rules, DescribedTable table) =>
        table is { Row: { } row, Creation: { } creation } && rules.Concerns(creation.Table) ? table with
        {
            Row = rules.Apply(table.Table.Names.FullName, row),
            Creation = rules.Apply(creation),
            HasPseudonyms = true,
        } : table;

    /// <param name="row">The schema of a row or a key.</param>
    public static Schema Apply(this PseudonymRules rules, string table, Schema row)
    {
        var shown = (row.Fields ?? []).Where(it => !rules.Excludes(table, it.Name));
        return row with { Fields = [.. shown.Select(it => FieldOf(it, rules.RuleOf(table, it.Name)))] };
    }

    public static Migration Apply(this PseudonymRules rules, Migration migration)
    {
        var before = migration.Before is null ? null : rules.Apply(migration.Before, migration.Product);
        var after = migration.After is null ? null : rules.Apply(migration.After, migration.Product);
        migration = rules.WithoutHiddenSql(migration);
        if (before is null || after is null)
            return migration with { Before = before, After = after };

        // A remembered column or part does not say which columns it uses.
        var computed = migration.Kept.Where(it => it.New.Generated is not null && after.Find(it.New.Id) is null);
        var leftOut = (after.LeftOut ?? []).Select(part => part.Id);
        before = before with
        {
            Columns = [.. before.Columns.ExceptBy(computed.Select(it => it.Old.Id), column => column.Id)],
            Parts = before.Parts?.Where(part => !leftOut.Contains(part.Id)).ToList(),
        };
        return migration with { Before = before, After = after };
    }

    /// <summary>A statement may have a hidden column's constants, and would give it the source's type.</summary>
    public static Migration WithoutHiddenSql(this PseudonymRules rules, Migration migration)
    {
        var hidden = new[] { migration.Before, migration.After }.OfType<TableDefinition>()
            .SelectMany(table => table.Columns.Where(it => rules.Hides(table.FullName, it.Name)))
            .Select(column => column.Name.ToUpperInvariant()).ToList();
        if (hidden is [])
            return migration;
        var sql = migration.Statement?.ToUpperInvariant() ?? "";
        var keepsStatement = migration.Before is not null && !hidden.Exists(name => SqlNames.Mentions(sql, name));
        var quotesStatement = migration is { Problem: not null, After.Columns.Count: 0 };
        return migration with
        {
            Statement = keepsStatement ? migration.Statement : null,
            Problem = quotesStatement ? "the table's definition is not known after a statement" : migration.Problem,
        };
    }

    /// <summary>Whether the target's definition of a table differs from the source's.</summary>
    public static bool Concerns(this PseudonymRules rules, TableDefinition? table) => !rules.IsEmpty
        && table is not null && (rules.HidesAny(table) || table.AllParts.Any(part => !Keeps(rules, table, part)));

    /// <summary>Whether a migration gives old rows values that only the rules can compute.</summary>
    public static bool Rewrites(this PseudonymRules rules, Migration migration)
    {
        if (migration is { IsDeparture: false, After: { } table } && TextForms.OutdatedIn(rules, table).Any())
            return true;
        if (migration is not { IsDeparture: false, Before.FullName: var before, After: { FullName: var name } after })
            return false;
        var actions = after.Columns.Select(it => rules.RuleOf(name, it.Name)?.Action).ToHashSet();
        return migration.Added.Any(it => IsPerson(it) || (HasRule(it) && (it.IsFilled || it.IsRewritten)))
            || migration.Kept.Any(it => IsChanged(it.Old, it.New));

        bool HasRule(ColumnDefinition column) => rules.RuleOf(name, column.Name) is not null;

        bool IsPerson(ColumnDefinition column) => actions.Contains($"{PseudonymRule.Shift} {column.Name}");

        bool IsChanged(ColumnDefinition old, ColumnDefinition now)
        {
            var hasOtherValues = now.IsRewritten || !ColumnTypes.KeepsValues(old.Type, now.Type);
            return rules.ActionOf(before, old.Name) != rules.ActionOf(name, now.Name)
                || (HasRule(now) && hasOtherValues) || (IsPerson(now) && (hasOtherValues || old.Name != now.Name));
        }
    }

    private static TableDefinition Apply(this PseudonymRules rules, TableDefinition table, string product)
    {
        if (!rules.Concerns(table))
            return table;
        var parts = table.AllParts.ToLookup(part => Keeps(rules, table, part));
        var shown = table.Columns.Where(column => !rules.Omits(table, column));
        return table with
        {
            Columns = [.. shown.Select(it => ColumnOf(it, rules.RuleOf(table.FullName, it.Name), product))],
            Parts = table.Parts is null ? null : [.. parts[true]],
            LeftOut = [.. table.LeftOut ?? [], .. parts[false]],
        };
    }

    /// <summary>The parameter keeps a target from comparing or loading the source's own values.</summary>
    private static Field FieldOf(Field field, PseudonymRule? rule)
    {
        if (rule is null)
            return field;
        var schema = rule.Method == PseudonymRule.Hmac ? Schema.String with { Optional = field.Schema.Optional }
            : field.Schema with { Default = null };
        return field with { Schema = schema with { Parameters = [.. schema.Parameters ?? [], ("masked", "true")] } };
    }

    /// <summary>A keyed hash keeps values distinct, so it does not count as a mask, which no key may have.</summary>
    private static ColumnDefinition ColumnOf(ColumnDefinition column, PseudonymRule? rule, string product)
    {
        if (rule is null)
            return column;
        var isHashed = rule.Method == PseudonymRule.Hmac;
        return (isHashed ? BareColumns.OfDigits(column, product, HmacDigits) : BareColumns.Of(column)) with
        {
            IsMasked = !isHashed,
            IsRewritten = column.IsRewritten || column.IsFilled,
        };
    }

    private static bool Keeps(PseudonymRules rules, TableDefinition table, PartDefinition part)
    {
        var name = table.FullName;
        if (part.Parent is { } parent)
            return table.NamesOf(part.Columns).Zip(parent.Columns).All(it => AreJoined(it.First, parent, it.Second));
        var isCounter = part.Role is PartRole.Identity or PartRole.Sequence;
        var used = table.Columns.Where(it => part.Uses?.Contains(it.Id) == true
            || part.Columns?.Contains(it.Id) == true || (isCounter && part.BareName == it.Name)).ToList();
        if (used.Exists(column => rules.Omits(table, column)))
            return false;
        var methods = used.Select(it => rules.RuleOf(name, it.Name)?.Method).OfType<string>().ToList();
        var staysUnique = part.IsUnique && methods.TrueForAll(method => method == PseudonymRule.Hmac);
        return methods is [] || part == table.KeyPart || (part.IsPlain && (part.Role == PartRole.Index || staysUnique));

        bool AreJoined(string column, ReferencedKey key, string referenced) =>
            table.Find(column) is { } own && !rules.Omits(table, own)
            && (rules.ActionOf(name, column), rules.ActionOf(key.FullName, referenced))
                is (null, null) or (PseudonymRule.Hmac, PseudonymRule.Hmac);
    }
}
