using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Migrations;

/// <summary>
/// Stops a capture before a migration shows the values of a hidden column: under another name, in a key, in a computed
/// column or in a copy of its table. A plain connector stops only at a rename. The methods throw a
/// <see cref="ConnectorException"/>, and take definitions with all their columns. Owned by one task.
/// </summary>
internal sealed class MaskCheck(ConnectorConfig config, HiddenColumns hidden)
{
    private readonly bool _isOfPipeline = JournalProperties.HasJournal(config.Given);

    /// <summary>The tables with hidden columns. Dropped ones stay, since a copy may outlive its original.</summary>
    private readonly Dictionary<string, TableDefinition> _originals = [];

    public bool ChecksAll => !hidden.IsEmpty && (_isOfPipeline || config[CaptureProperties.UsedBySql]);

    /// <summary>Takes note of tables that a new one may be a copy of.</summary>
    public void Remember(IEnumerable<TableDefinition> tables)
    {
        foreach (var table in ChecksAll ? tables.Where(table => HiddenOf(table).Any()) : [])
            _originals[table.FullName] = table;
    }

    public void Require(Migration migration)
    {
        if (migration.After is not { } table)
            return;
        foreach (var (old, now) in migration.Kept)
            RequireHidden(migration.Before!, old.Name, "is renamed to", table, now);
        if (!ChecksAll)
            return;
        if (migration.Before is null || migration.ChangesKey)
            RequireOpenKey(table);
        if (migration.Before is null)
            RequireNoCopy(table);
        RequireComputed(table);
        Remember([table]);
    }

    /// <summary>For tables whose migrations are not known, so that any new column may be a renamed one.</summary>
    public void RequireAfterGap(IReadOnlyList<TableDefinition> before, IEnumerable<TableDefinition> after)
    {
        Remember(before);
        var known = before.ToLookup(table => table.FullName);
        foreach (var table in ChecksAll ? after : [])
        {
            if (known[table.FullName].FirstOrDefault() is not { } old)
            {
                RequireNoCopy(table);
                continue;
            }
            if (!old.Key.SequenceEqual(table.Key))
                RequireOpenKey(table);
            var added = table.Columns.Where(column => old.Find(column.Name) is null).ToList();
            var gone = HiddenOf(old).Where(column => table.Find(column.Name) is null).ToList();
            if (added.Count(column => hidden.RuleOf(table, column.Name) is not null) >= gone.Count)
                continue;
            foreach (var column in added.OrderByDescending(it => (it.Type == gone[0].Type, it.Id == gone[0].Id)))
                RequireHidden(old, gone[0].Name, "may be renamed to", table, column);
        }
    }

    /// <summary>MySQL's events have the values of generated columns.</summary>
    public void RequireComputed(TableDefinition table)
    {
        foreach (var column in table.Columns.Where(column => column.Generated is null))
        {
            foreach (var used in table.NamesOf(column.Uses))
                RequireHidden(table, used, "is used to compute", table, column);
        }
    }

    /// <summary>For a column that has the text of a hidden one.</summary>
    public void RequireNotCopied(TableDefinition table, string secret, string column) =>
        RequireHidden(table, secret, "is copied to", table, new ColumnDefinition(0, column, "text"));

    private IEnumerable<ColumnDefinition> HiddenOf(TableDefinition table) =>
        table.Columns.Where(column => hidden.RuleOf(table, column.Name) is not null);

    private void RequireOpenKey(TableDefinition table)
    {
        if (HiddenOf(table).FirstOrDefault(column => table.Key.Contains(column.Name)) is { } column)
            throw new ConnectorException(
                $"the hidden column {table.FullName}.{column.Name} has become part of the key, which cannot be masked",
                _isOfPipeline ? RunAlter("--exclude", table.FullName)
                    : $"leave the table out of connector {config.Name}, or remove the mask");
    }

    /// <summary>A rebuilt table, a backup or a detached partition has all columns of its original, or no others.
    /// </summary>
    private void RequireNoCopy(TableDefinition table)
    {
        var names = table.Columns.Select(column => column.Name).ToHashSet();
        foreach (var original in _originals.Values)
        {
            var theirs = original.Columns.Select(column => column.Name).ToList();
            foreach (var column in names.IsSubsetOf(theirs) || names.IsSupersetOf(theirs) ? table.Columns : [])
                RequireHidden(original, column.Name, "may be copied to", table, column);
        }
    }

    private void RequireHidden(
        TableDefinition original, string secret, string relation, TableDefinition table, ColumnDefinition column)
    {
        var name = $"{table.FullName}.{column.Name}";
        if (hidden.RuleOf(original, secret) is not { } rule || hidden.RuleOf(table, column.Name) is not null
            || config[MigrationProperties.Unmasked].Contains(name))
            return;
        var takesMask = rule.Kind != ColumnRuleKind.Exclude && ColumnTypes.IsText(column.Type);
        var option = takesMask ? "--mask" : "--exclude-columns";
        var hide = _isOfPipeline ? RunAlter(option, name) : "add the new name to that property";
        throw new ConnectorException(
            $"{rule.Property} hides {original.FullName}.{secret}, which {relation} {name} and would be published "
            + "unchanged",
            hide + $". To publish the values, add it to {MigrationProperties.Unmasked.Name} of connector {config.Name}"
            + (_isOfPipeline ? ". That applies to all of its readers, so first hide the column in the others" : ""))
        { Code = "hidden_column", Table = table.FullName };
    }

    private Remedy RunAlter(string option, string name) =>
        "run " + Remedy.Alter(
            config.ReaderSelection?.Reader ?? config[CaptureProperties.TopicPrefix], option, CommandOption.PatternOf(name));
}
