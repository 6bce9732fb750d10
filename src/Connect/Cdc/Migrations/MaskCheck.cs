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

    private readonly LeakSearch _search = new((table, column) => hidden.RuleOf(table, column) is not null);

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
        if (migration.Before is { } before)
            RequireNone(_search.Renamed(before, table).Where(it => ChecksAll || it.Kind == LeakKind.Renamed));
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
            RequireNone(_search.MaybeRenamed(old, table));
        }
    }

    /// <summary>MySQL's events have the values of generated columns.</summary>
    public void RequireComputed(TableDefinition table) =>
        RequireNone(_search.Computed(table).Where(leak => leak.Column.Generated is null));

    /// <summary>For a column that has the text of a hidden one.</summary>
    public void RequireNotCopied(TableDefinition table, string secret, string column) =>
        RequireNone([new(LeakKind.SameText, table, secret, table, new ColumnDefinition(0, column, "text"))]);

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

    private void RequireNoCopy(TableDefinition table) =>
        RequireNone(_originals.Values.SelectMany(original => _search.Copied(original, table)));

    private void RequireNone(IEnumerable<Leak> leaks)
    {
        if (leaks.FirstOrDefault(it => !config[MigrationProperties.Unmasked].Contains(it.ColumnName)) is not { } leak
            || hidden.RuleOf(leak.Origin, leak.Secret) is not { } rule)
            return;
        var takesMask = rule.Kind != ColumnRuleKind.Exclude && ColumnTypes.IsText(leak.Column.Type);
        var option = takesMask ? "--mask" : "--exclude-columns";
        var hide = _isOfPipeline ? RunAlter(option, leak.ColumnName) : "add the new name to that property";
        throw new ConnectorException(
            $"{rule.Property} hides {leak.SecretName}, which {leak.Relation} {leak.ColumnName} and would be "
            + "published unchanged",
            hide + $". To publish the values, add it to {MigrationProperties.Unmasked.Name} of connector {config.Name}"
            + (_isOfPipeline ? ". That applies to all of its readers, so first hide the column in the others" : ""))
        { Code = "hidden_column", Table = leak.Table.FullName };
    }

    private Remedy RunAlter(string option, string name) =>
        "run " + Remedy.Alter(config.ReaderSelection?.Reader ?? config[CaptureProperties.TopicPrefix], option,
            CommandOption.PatternOf(name));
}
