using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Pipelines;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Keeps a pipeline's <see cref="TableClaim"/>. Owned by one session.
/// 1. A copy commits its claim before it reads the others' for the last time, so at most one of two copies begins.
/// 2. Two pipelines that an earlier release has let into one table both claim it. Neither's copy deletes there.
/// 3. Pipelines that copy the same source table both claim it too, and do not hinder each other.
/// 4. So do pipelines with different names for their sources.
/// </summary>
internal sealed class TableClaims(Database database, TargetContext context)
{
    private readonly PipelineStore _store = new(database);
    private readonly OtherOwners _others = new(database, context.Config, context.IsOfOwnSource);
    private readonly Tables _names = new(database, _ => { });

    /// <summary>The full names of the tables whose changes need no further check.</summary>
    private readonly HashSet<string> _admitted = [];

    /// <summary>The written tables that another pipeline claims too.</summary>
    private List<JournalTable> _shared = [];
    private HashSet<string> _claimed = [];
    private string? _storedSource;

    private Tenancy? OwnTenancy => database.Settings.SharesTables ? database.Settings.Tenancy : null;

    public async Task LoadAsync(CancellationToken cancellation)
    {
        await _others.ReadAsync(cancellation);
        var claim = TableClaim.Parse(await _store.ReadAsync(TableClaim.Item, cancellation));
        if (claim is not null && claim.Tenancy != OwnTenancy)
            throw new ConnectorException(
                $"the target has the position of a pipeline {context.Config.Name} with other {Tenancy.Options}",
                "delete this pipeline, and create it with the former options and --adopt, or under another --name");
        (_claimed, _storedSource) = ([.. claim?.Tables ?? []], claim?.Source);
    }

    /// <summary>Claims the tables of a state and releases all others, in the transaction that stores it.</summary>
    public Task FollowAsync(TargetState state, CancellationToken cancellation)
    {
        var keys = state.Former.Select(KeyOf).Where(_claimed.Contains).ToHashSet();
        var written = new List<JournalTable>();
        foreach (var table in state.Tables.Values)
        {
            if (table is not { IsOwned: true, Phase: not TablePhase.Deselected, Names: { } names })
                continue;
            var key = _others.KeyOf(names);
            var isWritten = table is { WasComplete: true, TakesChanges: true, Former: null };
            if (_claimed.Contains(key) || isWritten || _storedSource is null)
                keys.Add(key);
            if (isWritten)
                written.Add(names);
        }
        ReportShared(written);
        _admitted.Clear();
        return StoreAsync(keys, cancellation);
    }

    /// <summary>Ends the findings of the tables that the other pipeline has given up.</summary>
    public async Task RecheckSharedAsync(CancellationToken cancellation)
    {
        if (_shared.Count == 0)
            return;
        await _others.ReadAsync(cancellation);
        ReportShared(_shared);
    }

    /// <summary>Between transactions: returns the order without the renames and drops of others' tables.</summary>
    /// <exception cref="TableRefusedException">Another pipeline owns one of the copied tables.</exception>
    public async Task<CopyOrder> ClaimAsync(CopyOrder order, CancellationToken cancellation)
    {
        var tables = order.Tables.Select(table => table.Table.Names)
            .Where(table => !order.Of(table.FullName).KeepsExtraRows || !_claimed.Contains(_others.KeyOf(table)))
            .ToList();
        await RequireFreeAsync(tables, cancellation);
        await StoreAsync([.. _claimed, .. tables.Select(_others.KeyOf)], cancellation);
        if (database.IsInTransaction)
        {
            await database.EndAsync(cancellation);
            await RequireFreeAsync(tables, cancellation);
        }
        return order with
        {
            Former = order.Former.Where(it => !it.Value.Any(_others.Have)).ToDictionary(),
            Dropped = [.. order.Dropped.Where(table => !_others.Have(table))],
        };
    }

    /// <summary>Called before each change. Another pipeline's table is left to a copy, whose stop has remedies.
    /// </summary>
    public async ValueTask AdmitAsync(JournalTable table, CancellationToken cancellation)
    {
        if (!_admitted.Add(table.FullName) || _claimed.Contains(_others.KeyOf(table)))
            return;
        await _others.ReadAsync(cancellation);
        if (_others.ConflictOf(table, exists: true) is { Problem: var problem })
            throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.NameTaken.Because(problem));
    }

    private string KeyOf(TableRule rule) => _others.KeyOf(_names.NameUnder(rule));

    /// <summary>Each pipeline replaces the other's rows of the same key.</summary>
    private void ReportShared(List<JournalTable> written)
    {
        _shared = written.FindAll(_others.Have);
        context.Withdraw(it => it.Name == "table_owned" && !_shared.Exists(table => table.FullName == it.Table));
        foreach (var table in _shared)
        {
            if (_others.ConflictOf(table, exists: true) is { } conflict)
                context.Found(Finding.Wrong(conflict.Name, table.FullName, conflict.Problem, conflict.Remedy));
        }
    }

    private async Task RequireFreeAsync(List<JournalTable> tables, CancellationToken cancellation)
    {
        await _others.ReadAsync(cancellation);
        foreach (var table in tables)
        {
            if (_others.ConflictOf(table, exists: true) is { } conflict)
                throw new TableRefusedException(table.FullName, conflict.Problem) { Remedy = conflict.Remedy };
        }
    }

    private async Task StoreAsync(HashSet<string> keys, CancellationToken cancellation)
    {
        if (_storedSource == _others.OwnSource && keys.SetEquals(_claimed))
            return;
        (_claimed, _storedSource) = (keys, _others.OwnSource);
        var claim = new TableClaim(_storedSource, [.. keys.Order(StringComparer.Ordinal)]) { Tenancy = OwnTenancy };
        await _store.WriteAsync(TableClaim.Item, claim.ToJson(), cancellation);
    }
}
