using Millrace.Connect.Jdbc.Migrating;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>Finds the version of a source's table that a target has. Pure.</summary>
internal static class Lineage
{
    /// <summary>
    /// Returns that version with the ids that its columns have in the source now. A column that is gone has an id that
    /// the source lacks. If nothing is known, that version is the source's.
    /// </summary>
    /// <param name="followed">Null for a table that the user or an earlier release has made.</param>
    /// <param name="missed">The known migrations of all tables, some of which the target may have followed.</param>
    /// <param name="present">The names of the target's columns.</param>
    public static FollowedTable Of(
        TableDefinition source, FollowedTable? followed, IReadOnlyList<Migration> missed, IEnumerable<string> present)
    {
        if (followed?.Source.Id is { } id && id == source.Id)
            return followed;
        List<TableDefinition> versions = [source];
        foreach (var migration in missed.Reverse().Where(it => !it.IsDeparture))
        {
            if (migration.After?.FullName != versions[^1].FullName)
                continue;
            if (migration.Before is not { } before)
                break;
            var later = versions[^1];

            // After a statement that cannot be read, only their names identify the columns.
            var after = migration.After.Columns.Count > 0 ? migration.After : before;
            versions.Add(before.Columns.Count == 0 ? later with { Schema = before.Schema, Name = before.Name }
                : WithIds(before, old => after.Find(old.Id) is { } now ? later.Find(now.Name) : null));
        }

        // The order of the names shows whether a swap has been followed.
        var stored = followed?.Source is { Columns.Count: > 0 } known ? known : null;
        var names = stored is null ? present.Intersect(versions.SelectMany(NamesOf)).ToList() : [.. NamesOf(stored)];
        var version = versions.Find(it => NamesOf(it).SequenceEqual(names)) ?? versions[^1];
        var parts = versions.Skip(1).SelectMany(it => it.AllParts).Select(part => part.BareName);
        return new(stored is null ? version : WithIds(stored, column => version.Find(column.Name)),
            [.. parts.Union(followed?.Parts ?? [])]);
    }

    private static IEnumerable<string> NamesOf(TableDefinition table) => table.Columns.Select(column => column.Name);

    private static TableDefinition WithIds(TableDefinition table, Func<ColumnDefinition, ColumnDefinition?> later) =>
        table with
        {
            Columns = [.. table.Columns.Select((column, at) =>
                column with { Id = later(column) is { Id: > 0 and var id } ? id : -1 - at })],
        };
}
