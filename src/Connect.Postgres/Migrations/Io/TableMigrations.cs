using System.Collections.Immutable;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Migrations;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Types;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Migrations.Io;

/// <summary>
/// Publishes migrations, which PostgreSQL's log does not have, as the differences between a table's published state and
/// a later one. That comes from a Relation message before the table's next change, or else from the
/// <see cref="MigrationWatch"/>. Used during the stream's turn, apart from what the watch calls. Invariants:
/// 1. A migration and the state after it are stored in one Kafka transaction.
/// 2. No row is published with columns that the table's published state does not have.
/// 3. Only the watch and <see cref="CommitMigrations"/> add constraints, because only their descriptions are exact.
///    The exception is NOT NULL of a new column with a constant, for which a target would later scan its table.
/// </summary>
internal sealed class TableMigrations(
    ConnectorConfig config, Definitions catalog, TableSchemas schemas, IChangeOutput output, TrackedTables start)
{
    private readonly MigrationPublisher _publisher = NewPublisher(config, output, start);
    private readonly Dictionary<uint, (TableSchema Schema, RequiredColumns Required)> _checked = [];
    private readonly Dictionary<uint, LabelRenames> _renames = [];
    private readonly Dictionary<uint, WideningNotice> _widenings = [];
    private volatile TrackedTables _tracked = start;
    private volatile WatchRound? _round;

    public ImmutableDictionary<uint, TrackedTable> Tables => _tracked.Tables;

    /// <summary>Whether snapshots still have rows to publish, which constraints must wait for.</summary>
    public bool IsReading => output.HasPendingReads;

    /// <summary>Called by the watch before it reads the catalog.</summary>
    public WatchRound BeginRound() => _round = new WatchRound();

    /// <summary>Whether a change fits what <see cref="CheckAsync"/> has seen last of its table.</summary>
    public bool IsChecked(uint table, TableSchema schema, RowChange change) =>
        _checked.TryGetValue(table, out var last) && ReferenceEquals(last.Schema, schema) && last.Required.Admit(change)
        && _renames.GetValueOrDefault(table)?.IsReachedBy(change) != true;

    /// <summary>Publishes what must precede a change that follows a Relation message.</summary>
    public async Task CheckAsync(
        Relation relation, TableSchema schema, RowChange change, CancellationToken cancellation)
    {
        await CatchUpAsync(relation, schema, change, cancellation);
        _checked[relation.Id] = (schema, new RequiredColumns(Tables[relation.Id].State, relation));
    }

    private async Task CatchUpAsync(
        Relation relation, TableSchema schema, RowChange change, CancellationToken cancellation)
    {
        _renames.Remove(relation.Id);
        var known = Tables.GetValueOrDefault(relation.Id);
        var columns = relation.Columns.Select(column => (column.Name, column.TypeOid, column.TypMod));
        if (known?.Fits($"{relation.Schema}.{relation.Name}", columns) == true
            && new RequiredColumns(known.State, relation).Admit(change) && await IsUnchangedAsync(known, cancellation))
            return;
        var (seen, objects) = await catalog.InTransactionAsync(async () => (
            TableStep.AtMessage(known, (await catalog.TablesAsync([relation.Id], cancellation)).FirstOrDefault(),
                relation, await catalog.ColumnsAsync(relation, cancellation), [.. schema.Keys.Select(key => key.Name)]),
            await catalog.ObjectsAsync([relation.Id], cancellation)), cancellation);
        seen = new RequiredColumns(seen.State, relation).Loosen(seen, change);
        var renames = _renames[relation.Id] = new(new(TableStep.Product, known?.State, seen.State), relation, change);
        await StepAsync(new Description(renames.Undo(seen), schema, objects), Tightening.None, cancellation);
        _round?.Superseded.Add(relation.Id);
    }

    /// <summary>Whether rows that were read from a table since the last migration have its published columns.</summary>
    /// <exception cref="UnreadableTableException">The table has become a partition, so they never will.</exception>
    public async Task<bool> IsCurrentAsync(TableSchema rows, CancellationToken cancellation)
    {
        var name = (rows.Schema, rows.Table);
        if (Tables.Values.FirstOrDefault(it => (it.State.Schema, it.State.Name) == name) is { } known)
            return await IsUnchangedAsync(known, cancellation);
        if ((await catalog.CapturedAsync(null, cancellation)).All(it => (it.Schema, it.Name) != name))
            throw UnreadableTableException.Missing("table.include.list");
        return false;
    }

    /// <summary>Remembers a <see cref="WideningNotice"/> until its table's next step.</summary>
    public void NoteWidening(string message)
    {
        var transaction = ((WalSourceBlock)output.Source).At.TransactionId;
        if (output.TakesFills && WideningNotice.Parse(message, transaction) is { } notice
            && Tables.ContainsKey(notice.Table))
            _widenings[notice.Table] = notice;
    }

    /// <summary>Publishes the watch's descriptions at its message. Those of earlier runs are ignored.</summary>
    public async Task ApplyAsync(ReadOnlyMemory<byte> message, CancellationToken cancellation)
    {
        if (_round is not { } round || !Ascii.Equals(message.Span, round.Token))
            return;
        _round = null;
        await PublishAsync([.. round.Gone.Except(round.Superseded)],
            [.. round.Tables.ExceptBy(round.Superseded, it => it.Table.Oid)], cancellation);
        round.Done.SetResult();
    }

    /// <summary>Publishes drops and descriptions that are true at the stream's position.</summary>
    public async Task PublishAsync(List<uint> gone, List<Description> changed, CancellationToken cancellation)
    {
        foreach (var oid in gone)
            await DropAsync(oid, isAttached: changed.Exists(it => HasPartition(it.Table, oid)), cancellation);

        // A known table may give up the name of an index or a sequence that a new one takes.
        changed = [.. changed.OrderBy(it => !Tables.ContainsKey(it.Table.Oid)).ThenBy(it => it.Table.Oid)];
        foreach (var tightening in (Tightening[])[Tightening.WithoutForeignKeys, Tightening.All])
        {
            foreach (var described in changed)
                await StepAsync(described, IsReading ? Tightening.None : tightening, cancellation);
        }
        foreach (var oid in changed.Select(it => it.Table.Oid).Concat(gone))
        {
            _renames.Remove(oid);
            _round?.Superseded.Add(oid);
        }
    }

    private static MigrationPublisher NewPublisher(ConnectorConfig config, IChangeOutput output, TrackedTables start)
    {
        var publisher = new MigrationPublisher(config, output, new HiddenColumns(config, TableStep.AliasesOf));
        publisher.Masks.Remember(start.Tables.Values.Select(table => table.State));
        return publisher;
    }

    private static bool HasPartition(TrackedTable table, uint oid) =>
        table.State.Partitions?.Any(partition => partition.Id == $"{oid}") == true;

    private async Task<bool> IsUnchangedAsync(TrackedTable known, CancellationToken cancellation) =>
        known.Fingerprint is { } fingerprint
        && (await catalog.FingerprintsAsync([known.Oid], cancellation)).GetValueOrDefault(known.Oid) == fingerprint;

    private async Task StepAsync(Description described, Tightening tightening, CancellationToken cancellation)
    {
        var (seen, schema, objects) = described;
        var known = Tables.GetValueOrDefault(seen.Oid);
        if (known?.State.FullName != seen.State.FullName || seen.State.Partitions is [_, ..])
            await MakeRoomAsync(seen, cancellation);
        var proofs = output.TakesFills ? Proofs.DistinctTypes | Proofs.CheckedNulls : Proofs.None;
        if (_widenings.Remove(seen.Oid, out var widening) && known is not null && widening.Explains(known, seen))
            proofs |= Proofs.Widening;
        var (table, migration) = TableStep.Of(known, seen, tightening, _publisher.Hidden, proofs);
        if (migration is not null)
        {
            migration = migration with { Prerequisites = objects?.StatementsFor(seen.State) ?? [] };

            // A skipped number is a column that came and went, whose streamed values may pass for a new column's.
            if (output.TakesFills && seen.LastNumber - known?.LastNumber == migration.Added.Count())
                migration = EventFills.AddTo(migration, schema);
            await PublishAsync(migration, schema, cancellation);
        }
        Store(Tables.SetItem(table.Oid, table));
    }

    /// <summary>
    /// Frees the names that a table needs. The table that had its name is dropped or renamed, a table that has become
    /// its partition is dropped, and so is the partition that it was.
    /// </summary>
    private async Task MakeRoomAsync(TrackedTable table, CancellationToken cancellation)
    {
        foreach (var other in Tables.Values.Where(other => other.Oid != table.Oid))
        {
            if (HasPartition(table, other.Oid))
                await DropAsync(other.Oid, isAttached: true, cancellation);
            else if (HasPartition(other, table.Oid))
                await ChangeAsync(other, other.State with
                {
                    Partitions = [.. other.State.Partitions!.Where(partition => partition.Id != $"{table.Oid}")],
                }, cancellation);
            else if (other.State.FullName == table.State.FullName)
                await MoveAsideAsync(other, cancellation);
        }
    }

    /// <summary>A table whose name in the catalog is not free yet gets one of its own for the time being.</summary>
    private async Task MoveAsideAsync(TrackedTable table, CancellationToken cancellation)
    {
        if (await catalog.CapturedAsync([table.Oid], cancellation) is not [var found])
        {
            await DropAsync(table.Oid, isAttached: false, cancellation);
            return;
        }
        var isFree = Tables.Values.All(other => other.State.FullName != found.FullName);
        var moved = isFree && found.Schema == table.State.Schema
            ? table.State with { Name = found.Name }
            : table.State with { Name = $"millrace_{table.Oid}", Parked = new(table.State.FullName, found.FullName) };
        await ChangeAsync(table, moved, cancellation);
    }

    private Task ChangeAsync(TrackedTable table, TableDefinition state, CancellationToken cancellation) => StepAsync(
        new Description(table with { State = state, Fingerprint = null }, WithoutColumns(table.Oid, state), null),
        Tightening.None, cancellation);

    private async Task DropAsync(uint oid, bool isAttached, CancellationToken cancellation)
    {
        if (!Tables.TryGetValue(oid, out var table))
            return;
        var drop = new Migration(TableStep.Product, table.State, null) { IsAttached = isAttached };
        await PublishAsync(drop, WithoutColumns(oid, table.State), cancellation);
        _checked.Remove(oid);
        Store(Tables.Remove(oid));
    }

    private ValueTask PublishAsync(Migration migration, TableSchema schema, CancellationToken cancellation) =>
        _publisher.PublishAsync(
            migration, schema, migration.RenamesTable ? WithoutColumns(0, migration.Before!) : null, cancellation);

    /// <summary>The schema for an event of a name that no table has now.</summary>
    private TableSchema WithoutColumns(uint oid, TableDefinition table) => schemas.Build(
        new TableDescription(oid, table.Schema, table.Name, 'r', 'd'), null, new Dictionary<uint, PgType>());

    private void Store(ImmutableDictionary<uint, TrackedTable> tables) => output.Store(_tracked = new(tables));
}

/// <summary>A table at one position, with the schema of its events and what its definition may need.</summary>
internal sealed record Description(TrackedTable Table, TableSchema Schema, PostgresObjects? Objects);

/// <summary>What the watch has found. It fills this before it writes the message that stands for it.</summary>
internal sealed class WatchRound
{
    /// <summary>Any user can write messages, so one carries no definitions, only this secret.</summary>
    public string Token { get; } = Guid.NewGuid().ToString("N");

    public List<Description> Tables { get; } = [];

    /// <summary>The tables that are dropped or no longer captured.</summary>
    public List<uint> Gone { get; } = [];

    /// <summary>The tables for which the stream has read a catalog that may be later. Only the stream uses it.
    /// </summary>
    public HashSet<uint> Superseded { get; } = [];

    public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
