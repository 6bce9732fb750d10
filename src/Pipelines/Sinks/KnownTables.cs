using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>Stores the <see cref="KnownColumns"/> of a target's tables. Owned by one session.</summary>
internal sealed class KnownTables(ITargetNotes notes, TableOwners owners)
{
    private const string Note = "columns";

    private Dictionary<string, KnownColumns> _tables = [];

    public KnownColumns? Of(string table) => _tables.GetValueOrDefault(table);

    public async Task ReadAsync(CancellationToken cancellation) =>
        _tables = StoredJson.Read<Dictionary<string, KnownColumns>>(await notes.ReadAsync(Note, cancellation) ?? "{}");

    /// <summary>Notes migrations, and then the tables as a copy finds them.</summary>
    public Task NoteAsync(
        IEnumerable<Migration> migrations, IEnumerable<TableDefinition> copied, CancellationToken cancellation)
    {
        foreach (var gone in owners.Tables.Where(it => it.Fate == TableFate.Gone))
            _tables.Remove(gone.Names.FullName);
        foreach (var migration in migrations)
        {
            var before = migration.Before ?? migration.Table;
            _tables.TryAdd(before.FullName, KnownColumns.Of(before));
            var known = Of(migration.Table.FullName) ?? _tables[before.FullName];
            _tables[migration.Table.FullName] = known.Then(migration);
        }
        foreach (var table in copied)
            _tables[table.FullName] = Of(table.FullName)?.Then(table) ?? KnownColumns.Of(table);
        return StoreAsync(cancellation);
    }

    /// <summary>Notes that a copy has written its tables' rows under their present keys.</summary>
    public Task CopiedAsync(CopyOrder order, CancellationToken cancellation)
    {
        var rekeyed = order.Tables.Select(it => it.Table.Names.FullName)
            .Where(table => Of(table)?.HasOldKeys == true).ToList();
        foreach (var table in rekeyed)
            _tables[table] = _tables[table] with { HasOldKeys = false };
        return rekeyed is [] ? Task.CompletedTask : StoreAsync(cancellation);
    }

    private Task StoreAsync(CancellationToken cancellation) =>
        notes.WriteAsync(Note, StoredJson.Write(_tables), cancellation);
}
