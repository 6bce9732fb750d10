using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// What a migration has done to a table's rows without events. Until the table's copy, a change that takes values from
/// an earlier version must make up for it. Immutable.
/// </summary>
/// <param name="Constants">In the layout's order, and null outside the filled columns. It may be empty.</param>
internal sealed record MissedValues(ChangeId Change, Value[] Constants)
{
    private const Alterations Unknown = Alterations.DeriveColumn | Alterations.RenameLabel | Alterations.RewriteRows
        | Alterations.ReplacePartition | Alterations.RetypeColumn | Alterations.RefineColumn | Alterations.RenameColumn;

    /// <summary>Whether the constants are all that has changed.</summary>
    public bool AreKnown { get; init; }

    /// <summary>The places of the earlier columns that may have got other values.</summary>
    public IReadOnlyList<int> Rewritten { get; init; } = [];

    /// <param name="keepsValues">Whether the target gets a column's values as the journal has them.</param>
    public static IEnumerable<MissedValues> AllOf(
        CopiedTable table, IReadOnlyList<TypedChange> migrations, Func<string, bool> keepsValues)
    {
        var reader = new VersionReader(table.Layout);
        var unused = table.NewColumns.ToHashSet();
        foreach (var entry in migrations)
        {
            if (entry.Migration is not { } migration)
                continue;
            var constants = migration.Added.Where(it => it.IsFilled).All(IsReadable) && table.Source.Row is { } row
                && FilledValues.Of(migration, row) is { } filled ? reader.Arrange(filled) : null;
            var hidesNamesake = migration.Added.Any(it => !it.IsFilled && !unused.Contains(it.Name));
            unused.ExceptWith(migration.Added.Select(it => it.Name));
            var mayChangeAll = migration.Problem is not null || migration.RenamedLabels.Any();
            var rewritten = migration.Kept.Select(it => it.New).Where(it => it.IsRewritten || mayChangeAll);
            var change = reader.Read(entry)?.Version.Change ?? new ChangeId(CommitMicros: 0, entry.Offset);
            var areKnown = constants is not null && !hidesNamesake && !migration.Changes.HasAny(Unknown);
            if (areKnown && !migration.FillsRows)
                continue;
            yield return new MissedValues(change, constants ?? [])
            {
                AreKnown = areKnown,
                Rewritten = [.. rewritten.Select(it => table.Layout.Table.Row.IndexOf(it.Name)).Where(at => at >= 0)],
            };
        }

        // A constant is read with the type that its column has after the last migration.
        bool IsReadable(ColumnDefinition column) => column is { IsMasked: false, Generated: null }
            && keepsValues(column.Name) && migrations[^1].Migration?.After?.Find(column.Name)?.Type == column.Type;
    }

    /// <summary>Gives a deletion the constants, and makes a version uncertain if its values may be outdated.</summary>
    /// <param name="next">A deletion with its origin's values, or a version that still lacks its unchanged ones.
    /// </param>
    public RowVersion Correct(RowVersion next, RowVersion origin)
    {
        if (next.Change.Offset <= Change.Offset || !(next.IsDeleted || LacksRewritten(next)))
            return next;

        // The origin's offset may be of an earlier journal, so its time must agree.
        var isOriginLater = origin.Change.Offset >= Change.Offset && origin.Change.Offset <= next.Change.Offset;
        var isExact = isOriginLater ? origin.Change.Covers(Change) && (AreKnown || !origin.IsUncertain) : AreKnown;
        return next with
        {
            Values = next.IsDeleted && !isOriginLater ? Filled(next.Values) : next.Values,
            IsUncertain = next.IsUncertain || !isExact,
        };
    }

    private bool LacksRewritten(RowVersion version)
    {
        for (var i = 0; i < Rewritten.Count; i++)
        {
            if (version.Values[Rewritten[i]].IsUnchanged)
                return true;
        }

        return false;
    }

    private Value[] Filled(Value[] values) =>
        [.. values.Select((value, at) => at < Constants.Length && !Constants[at].IsNull ? Constants[at] : value)];
}
