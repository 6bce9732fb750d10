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
internal sealed partial class CascadeRule(RuleSession session, IStoredRows stored, ICopySource source) : ILookupRule
{
    private readonly RuleTables<ChildTable> _tables = session.State.Add<ChildTable>("cascades");
    private HashSet<string> _followed = [];

    /// <summary>The children that were copied without the option; null before the session has looked.</summary>
    private HashSet<string>? _unlinked;
    private CascadeChanges? _changes;

    /// <summary>The tables that a copy has put in place, until a parent's change after its view arrives.</summary>
    private SwitchedTables? _switched;

    /// <summary>The groups of tables that change each other.</summary>
    public List<IReadOnlyList<string>> Groups
    {
        get
        {
            var groups = new List<IReadOnlyList<string>>();
            foreach (var (name, child) in Tables.Where(it => it.Value.Links.Count > 0))
            {
                var group = child.Links.Select(link => link.Parent.FullName).Append(name).ToHashSet();
                groups.FindAll(group.Overlaps).ForEach(group.UnionWith);
                groups.RemoveAll(group.Overlaps);
                groups.Add([.. group]);
            }
            return groups;
        }
    }

    private bool IsOn => session.Options.FollowCascades == true;

    private IReadOnlyDictionary<string, ChildTable> Tables => _tables.All;

    public CopyReason? CopyReasonAfter(Migration migration, IRuleOutput output) =>
        MayChangeLinks(migration, output) ? CopyReasons.ConcernsCascades : output.CopyReasonAfter(migration);

    /// <summary>Whether a table needs a copy, because it was copied without its foreign keys.</summary>
    public bool IsUnlinked(string table) => _unlinked?.Contains(table) == true;

    /// <summary>Takes the tables that the pipeline follows now, and returns the unlinked ones among them.</summary>
    public async Task<IEnumerable<string>> FollowAsync(IEnumerable<JournalTable> tables, CancellationToken cancellation)
    {
        if (!IsOn)
        {
            _tables.Remove(Tables.Keys);
            return [];
        }
        Follow(tables.Select(table => table.FullName));
        _unlinked ??= (await source.DescribeAsync(cancellation)).Where(it => CascadeLink.AllOf(it).Any())
            .Select(it => it.Table.Names.FullName).Except(Tables.Keys).ToHashSet();
        return _unlinked.Intersect(_followed);
    }

    public async Task<CopySteps> PlanCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        if (!IsOn)
            return CopySteps.None;
        var copied = order.Tables.Select(it => it.Table.Names.FullName).ToHashSet();
        var selected = order.View.Tables.Select(it => it.Names.FullName).ToHashSet();
        _tables.Remove(copied.Concat(order.Dropped.Select(it => it.FullName)));
        foreach (var table in order.Tables.Where(it => CascadeLink.AllOf(it).Any()))
            _tables.Set(table.Table.Names.FullName, ChildOf(table, selected));
        _unlinked?.ExceptWith(copied);
        Follow(_followed.Union(_switched?.Copied ?? []).Except(copied));
        await _tables.Effects.ForgetAsync(copied, cancellation);
        var parents = Tables.Values.SelectMany(child => child.Links).Select(link => link.Parent.FullName).ToHashSet();
        var switched = new SwitchedTables(copied, parents, await LastChangeAsync(order, parents, copied, cancellation));
        return new CopySteps
        {
            // No other table may pass the view before the switch.
            IsExclusive = copied.Any(name => LinkedColumnsOf(name).Any()),
            Switched = () => _switched = switched,
        };
    }

    public async Task<IReadOnlyList<ChangeEntry>> ApplyAsync(
        IReadOnlyList<ChangeEntry> changes, IRuleOutput output, CancellationToken cancellation)
    {
        if (!IsOn)
            return changes;
        foreach (var entry in changes)
        {
            if (entry.Migration is { Before.FullName: var former } migration && MayChangeLinks(migration, output))
                throw TableRefusedException.CopyOf(former, CopyReasons.ConcernsCascades);
            if (_switched is { } copy && entry.Migration is null && entry.Offset > copy.LastChange
                && copy.Parents.Contains(entry.Table?.FullName ?? ""))
            {
                await output.WriteAsync(await Changes().TakeAsync(cancellation), cancellation);
                Follow(_followed.Union(copy.Copied));
            }
            if (entry.Migration is not { IsDeparture: false } own || !Tables.ContainsKey(own.Table.FullName))
            {
                await Changes().AddAsync(entry, cancellation);
                continue;
            }
            var earlier = await Changes().TakeAsync(cancellation);
            await output.WriteAsync([.. earlier, entry], cancellation);
            var name = own.Table.FullName;
            if (own is { Before: not null, After: not null, RenamesTable: false })
                _tables.Set(name, Tables[name] with { Row = $"{session.Changes.RowSchemaOf(entry)}" });
            else
                _tables.Remove([name]);
            _changes = null;
        }
        return await Changes().TakeAsync(cancellation);

        CascadeChanges Changes() => _changes ??=
            new(output, stored, _tables.Effects, Tables.Where(it => _followed.Contains(it.Key)).ToDictionary());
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
            if (link.ProblemIn(table, session.Rules, selected) is not { } problem)
                links.Add(link);
            else if (session.Options.IgnoreCascades != true)
                throw new TableRefusedException(table.Table.Names.FullName, problem)
                {
                    Remedy = "change that and resume. If its actions never run, run "
                        + Remedy.Alter(session.Context.Config.Name, "--ignore-cascades"),
                };
        }
        return new ChildTable(table.Table.Names, $"{table.Row}", table.Key, links);
    }

    private bool MayChangeLinks(Migration migration, IRuleOutput output)
    {
        if (!IsOn || migration is not { Before.FullName: var table, After: not null, IsDeparture: false })
            return false;
        var linked = LinkedColumnsOf(table).ToHashSet();
        if (migration.Statement is not { } statement || ForeignKey().IsMatch(statement))
            return linked.Count > 0 || migration.Statement is null || migration.MayMissChanges;
        var changed = migration.Kept.Where(it => it.Old.Name != it.New.Name || it.Old.Type != it.New.Type)
            .Select(it => it.Old).Concat(migration.Dropped).Select(column => column.Name);
        return linked.Count > 0
            && (migration.RenamesTable || output.CopyReasonAfter(migration) is not null || linked.Overlaps(changed));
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
