using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Migrations;
using Millrace.Connect.Postgres.Tables;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Migrations;

/// <summary>Which of the catalog's constraints and indexes a migration may add.</summary>
internal enum Tightening
{
    /// <summary>The catalog may be ahead of the stream, or rows are still to come, so rows may violate them.</summary>
    None,

    /// <summary>A foreign key waits until the other tables have their columns and indexes.</summary>
    WithoutForeignKeys,
    All,
}

/// <summary>What may show that a step needs no rows. Plain sinks and release 0.5.0 expect those rows.</summary>
[Flags]
internal enum Proofs
{
    None = 0,

    /// <summary>Their types tell a new column from a dropped one of the same name.</summary>
    DistinctTypes = 1,

    /// <summary>A <see cref="WideningNotice"/> explains the table's new files.</summary>
    Widening = 2,

    /// <summary>All rows pass <see cref="RequiredColumns"/>, so a constant proves a new column's NOT NULL.</summary>
    CheckedNulls = 4,
}

/// <summary>The step from a table's published state to a later one. Pure.</summary>
/// <param name="Table">The state to remember.</param>
/// <param name="Migration">What to publish; null if a target needs to change nothing.</param>
internal sealed record TableStep(TrackedTable Table, Migration? Migration)
{
    public const string Product = PostgresDefinitions.Product;

    /// <param name="known">Null if the table is new.</param>
    /// <param name="seen">The table at the stream's position, with the catalog's constraints.</param>
    public static TableStep Of(
        TrackedTable? known, TrackedTable seen, Tightening tightening, HiddenColumns hidden, Proofs proofs)
    {
        var before = known?.State.WithTypeNamesOf(seen.State);
        var after = seen.State with
        {
            Columns = [.. seen.State.Columns.Select(column => WithOldRows(column, known, seen, proofs, hidden))],
            Key = KeyOf(before, seen.State),
        };
        if (new Migration(Product, before, after) is { RewritesRows: true } or { RenamesTable: true })
            tightening = Tightening.None;
        var possible = hidden.Apply(after).AllParts.ToList();
        var tight = after with { Parts = possible };
        after = after with
        {
            Columns = [.. after.Columns.Select(column => column with
            {
                NotNull = column.NotNull && (tightening != Tightening.None || after.Key.Contains(column.Name)
                    || (column.Fill is not null && proofs.HasFlag(Proofs.CheckedNulls))
                    || (before?.Find(column.Id)?.NotNull == true && !column.IsRewritten)),
            })],
            Parts = possible.FindAll(part => before?.Parts?.Any(part.IsSame) == true
                || tightening >= (part.Role == PartRole.ForeignKey ? Tightening.All : Tightening.WithoutForeignKeys)),
        };
        var isLoose = seen.IsLoose || after.Parts!.Count < possible.Count
            || !after.Columns.SequenceEqual(tight.Columns);
        var gone = (before?.Partitions ?? []).ExceptBy((after.Partitions ?? []).Select(it => it.Id), it => it.Id);
        var migration = new Migration(Product, before, after)
        {
            RemovedRows = gone.Any() ? $"partition {string.Join(", ", gone.Select(it => it.Name))}" : null,
        };
        var state = after.Remembered();
        var isNeeded = before is null || migration.RewritesRows || !IsSame(before, state);
        return new(seen with { State = state, IsLoose = isLoose, IsKeyAhead = false }, isNeeded ? migration : null);
    }

    /// <summary>A rule that hides a column of a partition or of a parent holds for the whole table.</summary>
    public static IEnumerable<string> AliasesOf(TableDefinition table) =>
        (table.Partitions ?? []).Select(partition => string.Join('.', SqlNames.Split(partition.Name)))
            .Concat(table.Ancestors ?? []);

    /// <summary>The table at a Relation message. The catalog may be ahead of that.</summary>
    /// <param name="found">The catalog's table; null if it is dropped.</param>
    /// <param name="sent">The message's columns with only their names and types.</param>
    public static TrackedTable AtMessage(TrackedTable? known, TrackedTable? found, Relation relation,
        IReadOnlyList<ColumnDefinition> sent, IReadOnlyList<string> key)
    {
        var table = found?.HasColumns(relation.Columns.Select(it => (it.Name, it.TypeOid, it.TypMod))) == true
            ? found : Inferred(known, found, relation, sent);

        // A dropped partition may still get rows. If it keeps a new one from being created, that one's rows would be
        // dropped with it later.
        var now = table.State.Partitions ?? [];
        var kept = (known?.State.Partitions ?? []).Where(old => now.All(it => it.Id != old.Id && it.Name != old.Name))
            .ToList();
        var state = table.State with
        {
            Schema = relation.Schema,
            Name = relation.Name,
            Parked = null,
            Key = key,
            Partitions = [.. kept, .. now.Select(partition => partition with { IsRequired = kept.Count > 0 })],
        };
        var isAsFound = kept.Count == 0 && state.FullName == found?.State.FullName
            && key.SequenceEqual(found.State.Key);
        var hasNewKey = state.KeyId is { } id && known?.State is { } former
            && ((former.KeyId ?? id) != id || former.Key.Count != key.Count);
        return table with
        {
            State = state,
            Fingerprint = isAsFound ? table.Fingerprint : null,
            IsKeyAhead = hasNewKey && relation.ReplicaIdentity == 'f',
        };
    }

    private static TrackedTable Inferred(
        TrackedTable? known, TrackedTable? found, Relation relation, IReadOnlyList<ColumnDefinition> sent)
    {
        var plain = relation.Columns.Zip(sent).Where(it => (found ?? known)?.IsGenerated(it.First.Name) != true)
            .ToList();
        var numbers = ColumnNumbers.Of(plain.ConvertAll(it => it.First), known, found);
        var columns = plain.Zip(numbers, (it, number) =>
        {
            var (old, now) = (known?.State.Find(number), found?.State.Find(number));
            var likest = Array.Find([now, old], column => column?.Catalog.TypeOid == it.First.TypeOid) ?? it.Second;
            var row = new CatalogRow(it.First.TypeOid, it.First.TypMod) { Stamp = old?.Catalog.Stamp ?? 0 };
            return likest with { Id = number, Name = it.Second.Name, Type = it.Second.Type, Catalog = row };
        });
        var generated = (known?.State.Columns ?? [])
            .Where(it => it.Generated is not null && found?.State.Find(it.Id) is not null);
        var all = columns.Concat(generated).OrderBy(it => it.Id).ToList();
        var table = (found ?? known)?.State ?? new TableDefinition(relation.Schema, relation.Name, [], []);
        return new TrackedTable(relation.Id, table with { Columns = all })
        {
            Files = found?.Files ?? known?.Files,
            LastNumber = Math.Max(known?.LastNumber ?? 0, numbers.LastOrDefault()),
            IsInferred = known is null || found is null || !IsCertain(all, known, found),
        };
    }

    /// <summary>
    /// Whether columns between two states can have no other numbers and no other old values. That holds if the table
    /// is not rewritten, and no new column can have taken the place of a dropped one.
    /// </summary>
    private static bool IsCertain(List<ColumnDefinition> between, TrackedTable known, TrackedTable found)
    {
        if (known.IsInferred || known.Files != found.Files)
            return false;
        var (earlier, later) = (known.State.Columns, found.State.Columns);
        if (found.LastNumber == known.LastNumber)
            return between.Select(it => it.Id).SequenceEqual(earlier.Select(it => it.Id));
        var dropsNone = later.Count - earlier.Count == found.LastNumber - known.LastNumber;
        var keepsNewTypes = between.Zip(later).Skip(earlier.Count).All(it => TypeOf(it.First) == TypeOf(it.Second));
        return dropsNone && keepsNewTypes && between.Count >= earlier.Count
            && between.Select(it => it.Id).SequenceEqual(later.Take(between.Count).Select(it => it.Id));

        static (uint, int) TypeOf(ColumnDefinition column) => (column.Catalog.TypeOid, column.Catalog.TypMod);
    }

    /// <summary>
    /// Says what the step does to a column's old rows. The catalog has an added column's value until the table is
    /// rewritten. ALTER TYPE may compute any value, and shows as a changed column in a rewritten table.
    /// </summary>
    private static ColumnDefinition WithOldRows(
        ColumnDefinition column, TrackedTable? known, TrackedTable seen, Proofs proofs, HiddenColumns hidden)
    {
        var plain = column with { Fill = null, IsFilled = false, IsRewritten = false };
        if (known is null)
            return plain;
        if (column.Generated is not null)
            return plain with { IsRewritten = HasNewExpression(column, known) };
        if (seen.IsKeyAhead && seen.State.Key.Contains(column.Name))
            return plain with { IsRewritten = true };
        if (MayHaveBeenRequired(column, known) && hidden.MaskDependsOnNotNull(seen.State, column))
            return plain with { IsRewritten = true };
        if (proofs.HasFlag(Proofs.Widening) && IsAtMostWidened(column, known))
            return plain;
        var (old, now) = (known.State.Find(column.Id)?.Catalog, column.Catalog);
        var isUncertain = known.IsInferred || seen.IsInferred;
        var isHidden = hidden.RuleOf(seen.State, column.Name) is not null;
        var hasNewFiles = known.Files != seen.Files;
        if (old is not null)
            return plain with
            {
                IsRewritten = (old.TypeOid, old.TypMod) != (now.TypeOid, now.TypMod) ? hasNewFiles || isUncertain
                    : old.Stamp != now.Stamp && (hasNewFiles || known.IsInferred),
            };

        // The stream may still have values of the column that had the name before.
        var takesName = known.State.Find(column.Name) is { } namesake
            ? isHidden || !proofs.HasFlag(Proofs.DistinctTypes) || !IsReplaced(namesake, column, known, seen)
            : FollowsUnseenColumn(column, known, seen);
        var lacksValue = column is { IsFilled: true, Fill: null };
        return hasNewFiles || isUncertain || takesName || lacksValue || (isHidden && column.IsFilled)
            ? plain with { IsRewritten = true } : column;
    }

    /// <summary>Whether a column was added before this one and dropped again, so that its name is unknown.</summary>
    private static bool FollowsUnseenColumn(ColumnDefinition column, TrackedTable known, TrackedTable seen) =>
        Enumerable.Range(known.LastNumber + 1, Math.Max(0, column.Id - known.LastNumber - 1))
            .Any(number => seen.State.Find(number) is null);

    /// <summary>Events follow the catalog's NOT NULL, which may be dropped again before a migration has it.</summary>
    private static bool MayHaveBeenRequired(ColumnDefinition column, TrackedTable known) => known.IsLoose
        && !column.NotNull && known.State.Find(column.Id) is { } old && old.Catalog.Stamp != column.Catalog.Stamp;

    private static bool IsAtMostWidened(ColumnDefinition column, TrackedTable known) =>
        known.State.Find(column.Id) is { Generated: null } old
        && ((old.Catalog.TypeOid, old.Catalog.TypMod) == (column.Catalog.TypeOid, column.Catalog.TypMod)
            || (ColumnTypes.IsInteger(old.Type) && ColumnTypes.KeepsValues(old.Type, column.Type)));

    /// <summary>Whether a column is dropped, and no Relation message from before that can fit its successor.</summary>
    private static bool IsReplaced(ColumnDefinition old, ColumnDefinition now, TrackedTable known, TrackedTable seen)
    {
        var skipsNumber = seen.LastNumber - known.LastNumber
            != seen.State.Columns.Count(it => known.State.Find(it.Id) is null);
        return !skipsNumber && seen.State.Find(old.Id) is null
            && StorageOf(old) is { } former && StorageOf(now) is { } storage && former != storage;
    }

    /// <summary>Equal for types between which a column may change without a rewrite; null if unknown.</summary>
    private static string? StorageOf(ColumnDefinition column)
    {
        var name = (column.BaseType ?? column.Type).Split('(', ' ', '[')[0];
        return name switch
        {
            "text" or "character" => "text",
            "boolean" or "smallint" or "integer" or "bigint" or "numeric" or "real" or "double" or "bytea" or "uuid"
                or "date" or "timestamp" or "json" or "jsonb" or "enum" => name,
            _ => null,
        };
    }

    /// <summary>An expression's text also changes with the names in it, but then its catalog row stays.</summary>
    private static bool HasNewExpression(ColumnDefinition column, TrackedTable known) =>
        known.State.Find(column.Id) is { Generated: { } former } old && former != column.Generated
        && (old.Name, old.Type) == (column.Name, column.Type) && old.Catalog.Stamp != column.Catalog.Stamp;

    /// <summary>A table that has no key for a while keeps its old one in a plain sink's target.</summary>
    private static IReadOnlyList<string> KeyOf(TableDefinition? before, TableDefinition after) =>
        after is { Key.Count: 0, KeyId: null } && before?.KeyIds.All(id => after.Find(id) is not null) == true
            ? after.NamesOf(before.KeyIds) : after.Key;

    /// <summary>A state that an earlier release has stored has only the parts, without traits and modes.</summary>
    private static bool HasSameDetails(TableDefinition one, TableDefinition other) => one.Uses is null
        ? one.AllParts.SequenceEqual(other.AllParts.Where(it => !it.IsTrait).Select(it => it with { Mode = null }))
        : one.AllParts.SequenceEqual(other.AllParts) && one.Uses.SequenceEqual(other.Uses ?? [])
            && (one.DomainRules ?? []).SequenceEqual(other.DomainRules ?? [])
            && one.HasRowSecurity == other.HasRowSecurity;

    private static IEnumerable<ColumnDefinition> PublishedColumns(TableDefinition table) =>
        table.Columns.Select(column => column with { Catalog = CatalogRow.None });

    private static bool IsSame(TableDefinition one, TableDefinition other) => one.FullName == other.FullName
        && PublishedColumns(one).SequenceEqual(PublishedColumns(other)) && one.Key.SequenceEqual(other.Key)
        && HasSameDetails(one, other) && (one.Labels ?? []).SequenceEqual(other.Labels ?? [])
        && (one.KeyId is null || (one.KeyName is null) == (other.KeyName is null))
        && (one.KeyName is null || other.KeyName is null || one.KeyName == other.KeyName)
        && (one.Partitions ?? []).SequenceEqual(other.Partitions ?? []);
}
