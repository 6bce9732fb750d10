using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Migrations;

/// <summary>
/// Publishes migrations in a stream's open transaction, and requests the rows whose new values the log does not have.
/// Owned by the stream.
/// </summary>
internal sealed class MigrationPublisher(ConnectorConfig config, IChangeOutput output, HiddenColumns hidden)
{
    private readonly ConnectorConfig _config = config;

    public HiddenColumns Hidden { get; } = hidden;

    public MaskCheck Masks { get; } = new(config, hidden);

    /// <summary>Whether the table's topic gets all rows again after a migration.</summary>
    public static bool Backfills(ConnectorConfig capture, Migration migration)
    {
        var isAlways = capture[MigrationProperties.Backfill] == "always";

        // Consumers and plain sinks of release 0.5.0 rely on these rows.
        var fillsPartitions = migration.Table.Partitions is [_, ..] && migration.Added.Any(column => column.IsFilled);
        return migration.After is not null && (migration.RewritesRows || migration.RenamesTable || fillsPartitions
            || migration.ReplacesColumn || migration.Changes.HasFlag(Alterations.RefineColumn)
            || (isAlways && (migration.FillsRows || migration.OutdatesEvents)));
    }

    /// <exception cref="ConnectorException">The migration would publish a hidden column.</exception>
    /// <param name="schema">The table after the migration, or before if it is dropped.</param>
    /// <param name="former">The table under its old name, if it is renamed.</param>
    public async ValueTask PublishAsync(
        Migration migration, TableSchema schema, TableSchema? former, CancellationToken cancellation)
    {
        Masks.Require(migration);
        migration = Hidden.Apply(migration);
        var isBackfilled = Backfills(_config, migration);
        if (former is not null)
            await SendAsync(former, new(migration.Product, migration.Before, migration.Before) { IsDeparture = true });
        await SendAsync(schema, migration with { IsBackfilled = isBackfilled });
        output.SchemaChanged();
        if (migration.After is null || migration.RenamesTable)
            output.Dropped(migration.Before!.FullName);
        if (migration.OutdatesEvents)
            output.KeyChanged(migration.Table.FullName);

        // A table without a key cannot be read in chunks, and a target has none of its rows.
        // Each reader of a journal decides by itself whether it needs the rows.
        var isRead = isBackfilled && migration.Table.Key.Count > 0 && !JournalProperties.HasJournal(_config.All);
        if (isRead && (migration.RemovedRows is not null || migration.MayRemoveKeys))
            output.Resync(migration.Table.FullName);
        else if (isRead)
            output.Backfill(migration.Table.FullName);

        ValueTask SendAsync(TableSchema table, Migration sent) => output.PublishAsync(
            table, new RowChange { Operation = Operation.Migration, Migration = sent }, cancellation);
    }
}
