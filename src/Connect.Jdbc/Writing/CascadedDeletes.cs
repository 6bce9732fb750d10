using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Reports deletes that cascade over two foreign keys, in a sink whose topics have no common order. If a row has moved
/// to another parent, the former parent's delete may come first. The row's update then brings the row back, but not the
/// rows that referred to it. Without <see cref="KeyMoves"/>, a changed key's delete does that over one.
/// Owned by one task.
/// </summary>
internal sealed class CascadedDeletes(Database database, Tables tables, Action<Finding> found)
{
    /// <summary>Foreign keys are often added after the initial copy, while the task runs.</summary>
    private const long MaxAgeMs = 10_000;

    private readonly Dictionary<(string Topic, bool ChangesKey), long> _checkedAtMs = [];

    /// <summary>It logs nothing, because the writer reports a tombstone that has no table.</summary>
    private readonly Tombstones? _tombstones = Tombstones.For(database.Settings, _ => { });

    public static bool Applies(Database database) =>
        database.Settings is { Deletes: true, FollowsTransactions: false, IsPipeline: false }
        && database.Dialect.EnforcesKeys;

    /// <summary>Call it before the records are written.</summary>
    public async Task CheckAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var now = Environment.TickCount64;
        foreach (var given in records)
        {
            var record = _tombstones?.Located(given) ?? given;
            if (BatchPlanner.OperationOf(database.Settings, record) != Operation.Delete)
                continue;
            var (topic, changesKey) = (record.Partition.Topic, UnchangedValues.BeginsKeyChange(record));
            var isChecked = _checkedAtMs.TryGetValue((topic, changesKey), out var last) && now - last < MaxAgeMs;
            if (isChecked || (changesKey && database.MovesKeys))
                continue;
            _checkedAtMs[(topic, changesKey)] = now;
            var table = tables.NameOf(record.Topic, record.Source);
            if (changesKey)
                await CheckKeyChangeAsync(topic, table, cancellation);
            else if (await FindGrandchildAsync(table, cancellation) is { } grandchild)
                found(Finding.Wrong(StoredFindings.DeletesCascade, topic,
                    $"a delete in table {table} cascades to table {grandchild} over two foreign keys. Topics have no "
                    + "common order, so it may have changed rows there that the source still has",
                    $"create the sink again with transactions.topic, or {database.ReactionsRemedy}"));
        }
    }

    private static bool Acts(ForeignKey key) => key.OnDelete is ForeignKey.Cascade or ForeignKey.SetNull;

    private async Task CheckKeyChangeAsync(string topic, TableName table, CancellationToken cancellation)
    {
        if ((await new Cascades(database, inEffect: true).ReferringToAsync(table, cancellation)).Find(Acts) is { } key)
            found(Finding.Wrong(StoredFindings.DeletesCascade, topic,
                $"a changed key in table {table} is written as a delete and an insert. The delete cascades to table "
                + $"{key.Table.Name}, so it may have changed rows there that the source still has",
                database.ReactionsRemedy));
    }

    /// <summary>A table's foreign key to itself counts only further down, because its own records are in order.
    /// </summary>
    private async Task<TableName?> FindGrandchildAsync(TableName table, CancellationToken cancellation)
    {
        var cascades = new Cascades(database, inEffect: true);
        foreach (var key in await cascades.ReferringToAsync(table, cancellation))
        {
            if (key.OnDelete == ForeignKey.Cascade && key.Table.Name.Name != table.Name
                && (await cascades.ReferringToAsync(key.Table.Name, cancellation)).Find(Acts) is { } next)
                return next.Table.Name;
        }
        return null;
    }
}
