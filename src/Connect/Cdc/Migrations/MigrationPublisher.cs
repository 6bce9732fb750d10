using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Migrations;

/// <summary>
/// Publishes migrations in a stream's open transaction, and requests the rows whose new values the log does not have.
/// Owned by the stream.
/// </summary>
internal sealed class MigrationPublisher(ConnectorConfig config, IChangeOutput output)
{
    private readonly List<ColumnRule> _hiding = [.. new ColumnRules(config).Rules.Where(rule => rule.Hides)];
    private readonly bool _alwaysBackfills = config[MigrationProperties.Backfill] == "always";

    /// <summary>The property that masks, hashes or cuts a column; null if none does.</summary>
    /// <param name="tables">The names of its table.</param>
    public string? RuleHiding(IEnumerable<string> tables, string column) =>
        _hiding.Find(rule => rule.Selects(new RuleColumn(tables.Select(table => $"{table}.{column}"), [])))?.Property;

    /// <param name="schema">The table after the migration, or before if it is dropped.</param>
    /// <param name="former">The table under its old name, if it is renamed.</param>
    public async ValueTask PublishAsync(
        Migration migration, TableSchema schema, TableSchema? former, CancellationToken cancellation)
    {
        var isBackfilled = migration.After is not null && (migration.RewritesRows || migration.RenamesTable
            || (_alwaysBackfills && (migration.FillsRows || migration.OutdatesEvents)));
        if (former is not null)
            await SendAsync(former, new(migration.Product, migration.Before, migration.Before) { IsDeparture = true });
        await SendAsync(schema, migration with { IsBackfilled = isBackfilled });
        output.SchemaChanged();
        if (migration.After is null || migration.RenamesTable)
            output.Dropped(migration.Before!.FullName);
        if (migration.OutdatesEvents)
            output.KeyChanged(migration.Table.FullName);

        // A table without a key cannot be read in chunks, and a target has none of its rows.
        var isRead = isBackfilled && migration.Table.Key.Count > 0;
        if (isRead && (migration.RemovedRows is not null || migration.MayRemoveKeys))
            output.Resync(migration.Table.FullName);
        else if (isRead)
            output.Backfill(migration.Table.FullName);

        ValueTask SendAsync(TableSchema table, Migration sent) => output.PublishAsync(
            table, new RowChange { Operation = Operation.Migration, Migration = sent }, cancellation);
    }

    /// <summary>Call it before <see cref="PublishAsync"/>.</summary>
    /// <param name="namesOf">The names by which the column rules select a table.</param>
    /// <exception cref="ConnectorException">A rename would publish a hidden column.</exception>
    public void RequireSameMasks(Migration migration, Func<TableDefinition, IEnumerable<string>> namesOf)
    {
        foreach (var (old, now) in migration.Kept)
        {
            if (RuleHiding(namesOf(migration.Before!), old.Name) is { } property
                && RuleHiding(namesOf(migration.After!), now.Name) is null)
                throw new ConnectorException($"{property} hides {migration.Before!.FullName}.{old.Name}, which is "
                    + $"renamed to {migration.Table.FullName}.{now.Name} and would be published unchanged",
                    $"add the new name to that property of connector {config.Name}, or remove the old one");
        }
    }
}
