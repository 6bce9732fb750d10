using Millrace.Connect.Journal;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Cascades;

/// <summary>
/// Adds the events of cascades to changes without migrations. It is replaced when a table changes. Invariants:
/// 1. The deletes of one table share a search, until another change of a child or parent comes between them.
/// 2. The search's events precede the first of those deletes, also in a replay with other batches.
/// </summary>
/// <param name="children">The followed ones, by their full names.</param>
internal sealed class CascadeChanges(
    IRuleOutput output, IStoredRows stored, EffectLog effects, Dictionary<string, ChildTable> children)
{
    private readonly ILookup<string, (ChildTable Child, CascadeLink Link)> _links = children.Values
        .SelectMany(child => child.Links, (child, link) => (Child: child, Link: link))
        .ToLookup(it => it.Link.Parent.FullName);

    private readonly Dictionary<string, ExtendedTable> _layouts = [];
    private readonly TypedChanges _reader = new();
    private List<ChangeEntry> _events = [];
    private Run? _run;

    public async ValueTask AddAsync(ChangeEntry entry, CancellationToken cancellation)
    {
        var table = entry.Table?.FullName ?? "";
        var isParent = _links.Contains(table);
        Struct? deleted = null;
        if (isParent || (_run is not null && children.ContainsKey(table)))
        {
            var change = _reader.Read(entry);
            deleted = isParent ? DeletedRowOf(table, change) : null;
            if (!change.IsTombstone && (deleted is null ? children.ContainsKey(table) : _run?.Table != table))
                await SearchAsync(cancellation);
        }
        if (deleted is not null && effects.Find(entry.Offset) is { } known)
            _events.AddRange(EventsOf(known));
        else if (deleted is not null)
            (_run ??= new Run(table, _events.Count, [])).Rows.Add((entry.Offset, deleted));
        _events.Add(entry);
    }

    /// <summary>Returns the events that the target has not got yet.</summary>
    public async Task<List<ChangeEntry>> TakeAsync(CancellationToken cancellation)
    {
        await SearchAsync(cancellation);
        return Interlocked.Exchange(ref _events, []);
    }

    /// <summary>Null unless foreign keys have acted on a delete. An update that they act on is left to a copy.
    /// </summary>
    private Struct? DeletedRowOf(string table, TypedChange change)
    {
        if (change.Before is not { } old || change.HasHeader(ChangeReader.UncheckedHeader))
            return null;
        var changesKey = change.OtherKey is not null;
        if (change.Operation == ChangeOperation.Delete && !changesKey)
            return _links[table].Any(it => it.Link.ActsOnDelete()) ? old : null;
        foreach (var (child, link) in _links[table].Where(it => it.Link.ActsOnUpdate()))
        {
            if (changesKey || link.Parent.Columns.Any(column => MayDiffer(old, change.After, column)))
                throw TableRefusedException.CopyOf(child.Names.FullName,
                    CopyReasons.Cascade.Because($"a key of {table} that it refers to has changed"));
        }
        return null;
    }

    private static bool MayDiffer(Struct old, Struct? row, string column) =>
        old.Schema.IndexOf(column) is var at && (at < 0 || row is null || old.Values[at] != row.Values[at]);

    private async Task SearchAsync(CancellationToken cancellation)
    {
        if (Interlocked.Exchange(ref _run, null) is not { } run)
            return;
        var maxRows = effects.FreeRows - run.Rows.Count;
        if (maxRows < 0)
            throw TableRefusedException.CopyOf(run.Table, CopyReasons.TooManyChanges);
        await output.WriteAsync(_events[..run.Start], cancellation);
        var found = await new CascadeSearch(stored, _links, maxRows)
            .RunAsync(run.Table, run.Rows.ConvertAll(it => it.Row), cancellation);
        foreach (var (i, delete) in run.Rows.Index())
            effects.Add(delete.Offset, i == 0 ? found : []);
        await effects.StoreAsync(cancellation);
        _events = [.. EventsOf(found), .. _events.Skip(run.Start)];
    }

    private IEnumerable<ChangeEntry> EventsOf(List<RowEffect> found)
    {
        foreach (var effect in found.Where(it => children.ContainsKey(it.Table)))
        {
            if (!_layouts.TryGetValue(effect.Table, out var table))
                _layouts[effect.Table] = table = children[effect.Table].NewLayout();
            var row = new Value[table.Fields.Count];
            Array.Fill(row, Value.Unchanged);
            foreach (var column in effect.Nulled)
                row[table.Row.IndexOf(column)] = default;
            foreach (var (column, value) in table.Key.Zip(effect.KeyValues()))
                row[table.Row.IndexOf(column)] = value;
            yield return effect.Nulled.Count == 0 ? table.TombstoneOf(row) : table.UpdateOf(row);
        }
    }

    /// <param name="Start">The number of the waiting events before its first delete.</param>
    private sealed record Run(string Table, int Start, List<(long Offset, Struct Row)> Rows);
}
