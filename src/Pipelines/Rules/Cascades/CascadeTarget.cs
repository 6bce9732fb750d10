using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Cascades;

/// <summary>
/// Repeats the actions of foreign keys, which the source's log lacks, in a target that has no foreign keys. Invariants:
/// 1. Only a copy describes foreign keys, so a migration that may concern one is left to a copy.
/// 2. Linked tables are copied together, because a cascade finds a row only through that row's parent.
/// </summary>
internal sealed partial class CascadeTarget(ITarget target, StoreSession session)
    : RewritingTarget<ChildTable>(target, session, "cascades")
{
    private HashSet<string> _followed = [];

    /// <summary>The children that were copied without the option; null before the session has looked.</summary>
    private HashSet<string>? _unlinked;
    private CascadeChanges? _changes;

    /// <summary>The tables that a copy has put in place, until a parent's change after its view arrives.</summary>
    private SwitchedTables? _switched;

    private bool IsOn => Session.Definition.FollowCascades == true;

    private CascadeChanges Changes => _changes ??=
        new(Inner, Session, Effects, Tables.Where(it => _followed.Contains(it.Key)).ToDictionary());

    public override CopyReason? CopyReasonAfter(Migration migration) =>
        MayChangeLinks(migration) ? CopyReasons.ConcernsCascades : Inner.CopyReasonAfter(migration);

    public override CopyReason? CopyReasonOf(string table) =>
        _unlinked?.Contains(table) == true ? CopyReasons.UnfollowedCascades : Inner.CopyReasonOf(table);

    public override async Task<IReadOnlyList<string>> LostAsync(
        IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        var lost = await Inner.LostAsync(tables, cancellation);
        if (!IsOn)
        {
            Tables.Clear();
            return lost;
        }
        Follow(tables.Select(table => table.FullName));
        _unlinked ??= (await Session.Source.DescribeAsync(cancellation)).Where(it => CascadeLink.AllOf(it).Any())
            .Select(it => it.Table.Names.FullName).Except(Tables.Keys).ToHashSet();
        return [.. lost.Union(_unlinked.Intersect(_followed))];
    }

    public override Task<IReadOnlyList<IReadOnlyList<string>>> LinkedAsync(
        IReadOnlyList<JournalTable> tables, IReadOnlyList<TableRule> former, CancellationToken cancellation)
    {
        var groups = new List<IReadOnlyList<string>>();
        foreach (var (name, child) in Tables.Where(it => it.Value.Links.Count > 0))
        {
            var group = child.Links.Select(link => link.Parent.FullName).Append(name).ToHashSet();
            groups.FindAll(group.Overlaps).ForEach(group.UnionWith);
            groups.RemoveAll(group.Overlaps);
            groups.Add([.. group]);
        }
        return Task.FromResult<IReadOnlyList<IReadOnlyList<string>>>(groups);
    }

    public override async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        if (!IsOn)
            return await Inner.BeginCopyAsync(order, cancellation);
        var copied = order.Tables.Select(it => it.Table.Names.FullName).ToHashSet();
        var selected = order.View.Tables.Select(it => it.Names.FullName).ToHashSet();
        foreach (var name in copied.Concat(order.Dropped.Select(it => it.FullName)))
            Tables.Remove(name);
        foreach (var table in order.Tables.Where(it => CascadeLink.AllOf(it).Any()))
            Tables[table.Table.Names.FullName] = ChildOf(table, selected);
        _unlinked?.ExceptWith(copied);
        Follow(_followed.Union(_switched?.Copied ?? []).Except(copied));
        await Effects.ForgetAsync(copied, cancellation);
        var parents = Tables.Values.SelectMany(child => child.Links).Select(link => link.Parent.FullName).ToHashSet();
        var switched = new SwitchedTables(copied, parents, await LastChangeAsync(order, parents, copied, cancellation));
        return new WatchedCopy(await Inner.BeginCopyAsync(order, cancellation))
        {
            IsExclusive = copied.Any(name => LinkedColumnsOf(name).Any()),
            Switched = () => _switched = switched,
        };
    }

    protected override async Task<IReadOnlyList<ChangeEntry>> RewriteAsync(
        IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        if (!IsOn)
            return changes;
        foreach (var entry in changes)
        {
            if (entry.Migration is { Before.FullName: var former } migration && MayChangeLinks(migration))
                throw TableRefusedException.CopyOf(former, CopyReasons.ConcernsCascades);
            if (_switched is { } copy && entry.Migration is null && entry.Offset > copy.LastChange
                && copy.Parents.Contains(entry.Table?.FullName ?? ""))
            {
                await Inner.WriteAsync(await Changes.TakeAsync(cancellation), cancellation);
                Follow(_followed.Union(copy.Copied));
            }
            if (entry.Migration is not { IsDeparture: false } own || !Tables.ContainsKey(own.Table.FullName))
            {
                await Changes.AddAsync(entry, cancellation);
                continue;
            }
            var earlier = await Changes.TakeAsync(cancellation);
            await Inner.WriteAsync([.. earlier, entry], cancellation);
            var name = own.Table.FullName;
            if (own is { Before: not null, After: not null, RenamesTable: false })
                Tables[name] = Tables[name] with { Row = $"{new StoreEvents().RowSchemaOf(entry)}" };
            else
                Tables.Remove(name);
            _changes = null;
        }
        return await Changes.TakeAsync(cancellation);
    }

    /// <summary>
    /// A new child is copied without its parents, whose changes up to the view may arrive after the switch. The copied
    /// rows have their cascades already. Returns the offset of the last such change; -1 if there is none.
    /// </summary>
    private async Task<long> LastChangeAsync(
        CopyOrder order, HashSet<string> parents, HashSet<string> copied, CancellationToken cancellation)
    {
        var last = -1L;
        var links = Tables.Where(it => copied.Contains(it.Key)).SelectMany(it => it.Value.Links);
        if (links.All(link => copied.Contains(link.Parent.FullName)))
            return last;
        foreach (var parent in parents.Except(copied))
        {
            await foreach (var changes in order.ChangesOf(parent, cancellation))
                last = changes.Select(change => change.Offset).Append(last).Max();
            order.Progress.Advance(copied.First(), 0);
        }
        return last;
    }

    private void Follow(IEnumerable<string> tables)
    {
        _followed = [.. tables];
        _switched = null;
        _changes = null;
    }

    private ChildTable ChildOf(DescribedTable table, HashSet<string> selected)
    {
        var links = new List<CascadeLink>();
        foreach (var link in CascadeLink.AllOf(table))
        {
            if (link.ProblemIn(table, Session.Rules, selected) is not { } problem)
                links.Add(link);
            else if (Session.Definition.IgnoreCascades != true)
                throw new TableRefusedException(table.Table.Names.FullName, problem)
                {
                    Remedy = "change that and resume. If its actions never run, run "
                        + Remedy.Alter(Session.Context.Config.Name, "--ignore-cascades"),
                };
        }
        return new ChildTable(table.Table.Names, $"{table.Row}", table.Key, links);
    }

    private bool MayChangeLinks(Migration migration)
    {
        if (!IsOn || migration is not { Before.FullName: var table, After: not null, IsDeparture: false })
            return false;
        var linked = LinkedColumnsOf(table).ToHashSet();
        if (migration.Statement is not { } statement || ForeignKey().IsMatch(statement))
            return linked.Count > 0 || migration.Statement is null || migration.MayMissChanges;
        var changed = migration.Kept.Where(it => it.Old.Name != it.New.Name || it.Old.Type != it.New.Type)
            .Select(it => it.Old).Concat(migration.Dropped).Select(column => column.Name);
        return linked.Count > 0
            && (migration.RenamesTable || Inner.CopyReasonAfter(migration) is not null || linked.Overlaps(changed));
    }

    private IEnumerable<string> LinkedColumnsOf(string table)
    {
        var referenced = Tables.Values.SelectMany(child => child.Links).Where(link => link.Parent.FullName == table)
            .SelectMany(link => link.Parent.Columns);
        return Tables.GetValueOrDefault(table) is not { } own ? referenced
            : referenced.Concat(own.Links.SelectMany(link => link.Columns.Concat(own.Key)));
    }

    [GeneratedRegex(@"\b(FOREIGN|REFERENCES|DROP\s+CONSTRAINT)\b", RegexOptions.IgnoreCase)]
    private static partial Regex ForeignKey();

    private sealed record SwitchedTables(HashSet<string> Copied, HashSet<string> Parents, long LastChange);
}
