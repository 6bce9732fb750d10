using Millrace.Schemas.Tables;

namespace Millrace.Admin.Records;

/// <summary>Says in a line what a migration does.</summary>
internal static class MigrationText
{
    /// <summary>Returns null if another producer has written something else into the header.</summary>
    public static string? Of(byte[] header)
    {
        try
        {
            return Migration.Parse(header) switch
            {
                { Before: null } created => $"creates table {created.Table.FullName}",
                { After: null } dropped => $"drops table {dropped.Table.FullName}",
                var other => string.Join(", ", StepsOf(other).DefaultIfEmpty($"alters table {other.Table.FullName}")),
            };
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static IEnumerable<string> StepsOf(Migration migration)
    {
        if (migration.RenamesTable)
            yield return $"renames the table to {migration.Table.FullName}";
        foreach (var column in migration.Dropped)
            yield return $"drops column {column.Name}";
        foreach (var column in migration.Added)
            yield return $"adds column {column.Name}";
        foreach (var (old, now) in migration.Kept)
        {
            if (old.Name != now.Name)
                yield return $"renames column {old.Name} to {now.Name}";
            if (old.Type != now.Type)
                yield return $"changes column {now.Name} to {now.Type}";
        }
    }
}
