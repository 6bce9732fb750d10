using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>Decides whether the journal's constants can stand for the source's rows in a copy of versions.</summary>
internal static class ConstantFills
{
    private const Alterations Derivable = Alterations.AddColumn | Alterations.FillColumn | Alterations.AllowNull;

    /// <summary>
    /// Returns a version for each migration that fills rows, with values only in the filled columns. Returns none if
    /// the source must be read.
    /// </summary>
    public static List<RowVersion> Of(CopiedTable table, IReadOnlyList<TypedChange> migrations)
    {
        if (table.NewColumns.Count == 0 || table.Source is not { Creation.MayMissChanges: false, Row: { } row })
            return [];
        if (!migrations.All(it => it.Migration is { } known && Derivable.HasFlag(known.Changes)))
            return [];
        var reader = new VersionReader(table.Layout);
        var fills = new List<RowVersion>();
        var added = new HashSet<string>();
        foreach (var entry in migrations)
        {
            if (entry.Migration is not { } migration || !CheapestStep.IsDerivedFromEvents(migration))
                return [];
            added.UnionWith(migration.Added.Select(column => column.Name));
            if (!migration.FillsRows)
                continue;
            if (FilledValues.Of(migration, row) is not { } constants || reader.Arrange(constants) is not { } values
                || reader.Read(entry)?.Version is not { FromMicros: > 0 } version)
                return [];

            // A migration can reach the journal later than its own commit.
            fills.Add(version with { Values = values, IsUncertain = true });
        }

        // A column that the table had before may have values of a dropped namesake, or of an interrupted copy.
        return added.SetEquals(table.NewColumns) ? fills : [];
    }
}
