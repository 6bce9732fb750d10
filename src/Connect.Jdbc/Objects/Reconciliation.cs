using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Objects;

/// <summary>
/// Gives a target the source's objects up to a phase. It begins in the editor's transaction, and ends it. Single use.
/// 1. What the user has made is dropped only to be created as it was, and nothing with CASCADE.
/// 2. The catalogs and the ledger follow each statement that has run.
/// </summary>
internal sealed class Reconciliation(
    Database database, ObjectEditor editor, IOriginStore store, ObjectCatalogs catalogs, ObjectLedger ledger)
{
    /// <summary>A transaction keeps its locks, and PostgreSQL has room for some thousands.</summary>
    private const int StatementsPerTransaction = 300;

    private readonly ObjectDifference _difference = new(catalogs, ledger);
    private int _committed;

    public required ObjectPhase Phase { get; init; }

    /// <summary>Whether no table can have an older version of a type, which a migration is still to change.</summary>
    private bool IsEmpty { get; } = !catalogs.Present.Values.Any(it => it.Kind == Kinds.Table);

    public async Task RunAsync(CancellationToken cancellation)
    {
        if (catalogs.OnlyNamed is null)
        {
            ledger.NoteRead(catalogs);
            if (!ledger.IsActive)
                await DeactivateAsync(cancellation);

            // One statement can make another possible, also against the order of the catalogs.
            for (var before = -1; Progress() is var now && before < now;)
            {
                before = now;
                await PassAsync(cancellation);
            }
        }
        await CommitAsync(cancellation);

        int Progress() => catalogs.Wanted.Count - _difference.Unequal.Count();
    }

    /// <summary>Only removes what would act on copied rows. The transaction stays open.</summary>
    public Task DeactivateAsync(CancellationToken cancellation)
    {
        var acting = catalogs.Present.Values.Where(MustTurnOff).ToList();
        ledger.TurnedOff.UnionWith(acting.Where(ledger.IsUsers).Select(it => it.Key));
        var keys = acting.Select(it => it.Key).ToHashSet();
        return DropAllAsync(it => keys.Contains(it.Key), cancellation);
    }

    public async Task CommitAsync(CancellationToken cancellation)
    {
        var inactive = _difference.Unequal.Where(it => it.Phase == ObjectPhase.Activation && !_difference.IsTaken(it))
            .ToLookup(IsRestoredAtDeletion);

        // A long list is cut, and a deletion looks for the switches in it.
        var withheld = NameList.Of(
            inactive[false].OrderBy(it => !ObjectRelease.NamesSwitch(it.Kind)).Select(it => $"{it.Kind} {it.Name}"));
        if (editor.Statements > _committed)
            ledger.Revision++;
        var stored = ledger with
        {
            Withheld = withheld.Length == 0 ? null : withheld,
            Restorations = catalogs.OnlyNamed is not null ? ledger.Restorations
                : [.. inactive[true].Select(it => new Restoration(it.Kind, it.Name, it.Create!, it.Session))],
        };
        await stored.WriteAsync(store, cancellation);
        if (database.IsInTransaction)
            await database.EndAsync(cancellation);
        _committed = editor.Statements;
    }

    private static bool IsView(DatabaseObject it) => it.Kind is Kinds.View or Kinds.MaterializedView;

    /// <summary>The user's own ordinary triggers are suspended, or do not fire in the pipeline's session.</summary>
    private bool MustTurnOff(DatabaseObject present)
    {
        if (present.Phase != ObjectPhase.Activation)
            return false;
        var isOrdinaryTrigger = present.Kind == Kinds.EnabledTrigger
            && present.Definition.Contains(" ENABLE TRIGGER ", StringComparison.Ordinal);
        return catalogs.Wanted.GetValueOrDefault(present.Key) is { } wanted
            ? !_difference.IsTaken(wanted) && !(isOrdinaryTrigger && ledger.IsUsers(present))
            : _difference.IsOurs(present);
    }

    /// <summary>A deletion enables triggers, but adds no object: the user's script may be about to create it.</summary>
    private bool IsRestoredAtDeletion(DatabaseObject wanted)
    {
        var isTriggerState = wanted is { Kind: Kinds.EnabledTrigger } or { Kind: Kinds.Trigger, Drop: null };
        return wanted.Create is not null && _difference.ObstacleOf(wanted) is null
            && !_difference.AwaitedBy(wanted).Any() && (isTriggerState || ledger.TurnedOff.Contains(wanted.Key));
    }

    private bool IsUsersProgram(DatabaseObject present) => present.IsReprinted && ledger.IsUsers(present);

    private async Task PassAsync(CancellationToken cancellation)
    {
        await DropAllAsync(it => _difference.IsStale(it) && IsInScope(it) && MayDrop(it), cancellation);
        foreach (var wanted in catalogs.Wanted.Values)
        {
            if (!IsDue(wanted) || !_difference.Differs(wanted) || _difference.AwaitedBy(wanted).Any())
                continue;

            // An object is never visible without the grants and revocations that follow it.
            if (wanted.Kind != Kinds.Grant && wanted.Kind != Kinds.Comment && wanted.Kind != Kinds.Owner
                && editor.Statements - _committed >= StatementsPerTransaction)
            {
                await CommitAsync(cancellation);
                await editor.BeginAsync(isUrgent: Phase < ObjectPhase.Cutover, cancellation);
            }
            if (await TryMakeAsync(wanted, cancellation))
                NoteCreated(wanted);
        }
    }

    /// <summary>Until the cutover, the source's table of a name may not yet be the target's.</summary>
    private bool MayDrop(DatabaseObject present) => Phase >= ObjectPhase.Cutover || IsView(present)
        || (Phase == ObjectPhase.Following && present is { IsOfTables: false, Kind: not Kinds.RowSecurity }
            && present.Phase <= Phase);

    /// <summary>An activation also restores an old database, whose other objects must stay as they are.</summary>
    private bool IsInScope(DatabaseObject it) => Phase != ObjectPhase.Activation || it.Phase == Phase;

    private bool IsDue(DatabaseObject wanted)
    {
        var isLeftToTables = wanted.IsOfTables && Phase < ObjectPhase.Cutover
            && !(IsEmpty && wanted.Phase == ObjectPhase.BeforeTables);
        var isReached = wanted.Phase <= Phase || (ledger.IsActive && wanted.Phase == ObjectPhase.Activation);
        return isReached && IsInScope(wanted) && !isLeftToTables && _difference.ObstacleOf(wanted) is null;
    }

    private async Task DropAllAsync(Func<DatabaseObject, bool> selects, CancellationToken cancellation)
    {
        foreach (var present in catalogs.Present.Values.Where(selects).Reverse().ToList())
        {
            // What takes a view's name must be there before the views above it can be replaced.
            var above = IsView(present) ? DependentsOf(present).FindAll(it => it.IsReprinted) : [];
            if (above.Exists(it => it.Parent == present.Key && IsUsersProgram(it)))
                continue; // The user's trigger or rule would go with its view.
            List<DatabaseObject> all = above.TrueForAll(IsReplaceable) ? [present, .. above] : [present];
            var drops = string.Join("; ", all.Select(it => it.Drop).Reverse());
            if (catalogs.Present.ContainsKey(present.Key) && present.Drop is not null
                && await editor.TryAsync(present, drops, cancellation))
                all.ForEach(NoteDropped);
        }

        bool IsReplaceable(DatabaseObject it) => _difference.IsOurs(it) && it.Kind != Kinds.Policy;
    }

    private async Task<bool> TryMakeAsync(DatabaseObject wanted, CancellationToken cancellation)
    {
        if (_difference.PresentOf(wanted) is { } present)
            return await editor.TryAsync(wanted, wanted.Alter(present), cancellation)
                || await TryRebuildAsync(wanted, present, cancellation);
        if (_difference.NamesakeOf(wanted) is not { } other)
            return await editor.TryAsync(wanted, wanted.Create, cancellation);
        return await editor.TryAsync(wanted, $"{other.Renaming?.Statement} {wanted.Renaming?.Name}", cancellation)
            && catalogs.Present.Remove(other.Key);
    }

    private async Task<bool> TryRebuildAsync(
        DatabaseObject wanted, DatabaseObject present, CancellationToken cancellation)
    {
        if (wanted.Create is null || present.Drop is null || present.Kind is Kinds.Sequence or Kinds.Extension)
            return false;
        if (database.HasTransactionalDdl)
            return await TryRebuildWithDependentsAsync(wanted, present, cancellation);
        if (!await editor.TryAsync(present, present.Drop, cancellation))
            return false;
        NoteDropped(present);
        if (await editor.TryAsync(wanted, wanted.Create, cancellation))
            return true;
        var refusal = editor.Refusals[wanted.Key];
        if (await editor.TryAsync(present, present.Create, cancellation))
            NoteCreated(present);
        editor.Refusals[wanted.Key] = refusal;
        return false;
    }

    private async Task<bool> TryRebuildWithDependentsAsync(
        DatabaseObject wanted, DatabaseObject present, CancellationToken cancellation)
    {
        var dependents = DependentsOf(present).FindAll(it => !it.IsIgnored);
        if (dependents.Exists(it => it.Create is null || it.Kind is Kinds.Sequence or Kinds.Extension))
            return false;
        if (dependents.Exists(it => it.Kind == Kinds.MaterializedView && IsUsersProgram(it)))
            return false;
        var drops = dependents.Prepend(present).Reverse().Select(it => it.Drop).OfType<string>();
        var bare = string.Join(";\n", drops.Append(wanted.Create));
        var restored = dependents.Where(it => catalogs.Wanted.ContainsKey(it.Key) || !_difference.IsOurs(it))
            .Select(it => SuccessorOf(it) ?? it).ToList();
        if (!await editor.TryAsync(wanted, string.Join(";\n", restored.Select(it => it.Create).Prepend(bare)),
            cancellation))
        {
            // They may need objects that are still to come.
            if (restored.Exists(it => SuccessorOf(it) is null) || !await editor.TryAsync(wanted, bare, cancellation))
                return false;
            restored.Clear();
        }
        foreach (var gone in dependents.ExceptBy(restored.Select(it => it.Key), it => it.Key))
            NoteDropped(gone);
        foreach (var created in restored.Where(it => SuccessorOf(it) is not null))
            NoteCreated(created);
        return true;

        DatabaseObject? SuccessorOf(DatabaseObject it) =>
            catalogs.Wanted.GetValueOrDefault(it.Key) is { } next && IsDue(next) && !IsUsersProgram(it) ? next : null;
    }

    private List<DatabaseObject> DependentsOf(DatabaseObject present)
    {
        HashSet<string> keys = [present.Key];
        return [.. catalogs.Present.Values.Where(it => keys.Overlaps(it.Needs) && keys.Add(it.Key))];
    }

    private void NoteCreated(DatabaseObject wanted)
    {
        catalogs.Present[wanted.Key] = wanted;
        ledger.NoteCreated(wanted);
    }

    private void NoteDropped(DatabaseObject present)
    {
        var key = present.Key;
        catalogs.Present.Remove(key);
        ledger.Objects.Remove(key);
        editor.Refusals.Remove(key);
        foreach (var part in catalogs.Present.Values.Where(it => it.Parent == key).ToList())
            NoteDropped(part);
    }
}
