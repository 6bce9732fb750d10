using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Finds what has happened to one table among the migrations that a target has not got. Pure.</summary>
internal static class MissedMigrations
{
    /// <summary>
    /// Returns them in their order, with the ids that the columns have in the table. Without a table's id, columns' ids
    /// hold only within one migration, so names link each migration to the next.
    /// </summary>
    public static List<Migration> Of(TableDefinition table, IReadOnlyList<Migration> missed)
    {
        if (table.Id is not null)
            return [.. missed.Where(migration => migration.Table.Id == table.Id)];
        var found = new List<Migration>();
        var (later, lastUnusedId) = (table, 0);
        foreach (var migration in missed.Reverse().Where(it => !it.IsDeparture))
        {
            if (migration.After is not { } after || after.FullName != later.FullName)
                continue;

            // A statement that cannot be read leaves a definition without columns.
            var known = after.Columns.Count > 0 ? after : migration.Before ?? after;
            var ids = known.Columns.ToDictionary(it => it.Id, it => later.Find(it.Name)?.Id ?? --lastUnusedId);
            var before = migration.Before switch
            {
                null => null,
                { Columns.Count: 0 } unknown => later with { Schema = unknown.Schema, Name = unknown.Name },
                var old => WithIds(old, id => ids.TryGetValue(id, out var kept) ? kept : ids[id] = --lastUnusedId),
            };
            found.Insert(0, migration with { Before = before, After = WithIds(after, ids.GetValueOrDefault) });
            if (before is null)
                break;
            later = before;
        }
        return found;
    }

    private static TableDefinition WithIds(TableDefinition table, Func<int, int> idOf) => table with
    {
        Columns = [.. table.Columns.Select(it => it with { Id = idOf(it.Id), Uses = it.Uses?.Select(idOf).ToList() })],
        Parts = null,
    };
}
