using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>The checks of a table that a pipeline's target has already, whatever the source is.</summary>
internal static class ExistingTable
{
    /// <summary>An upsert needs the source's key, and the source has applied its triggers and foreign keys.</summary>
    /// <param name="key">The key's columns as the target names them; empty if they are not known yet.</param>
    public static async Task<List<Finding>> CheckAsync(
        Database database, Table table, IReadOnlyList<string> key, CancellationToken cancellation)
    {
        var found = new List<Finding>();
        if (key.Count > 0 && !table.IsUniqueKey(key))
            found.Add(new Finding("key_differs", $"the target's table {table.Name} lacks the source's key",
                $"ALTER TABLE {database.Dialect.Quote(table.Name)} ADD PRIMARY KEY "
                + $"({string.Join(", ", key.Select(database.Dialect.Quote))});"));
        if (await database.ReactionsAsync(table.Name, cancellation) is [var reaction, ..])
            found.Add(new Finding("target_trigger",
                $"the target's {reaction.Name} would act on rows that have passed the source's triggers",
                "drop it, and create it again after the cutover"));
        return found;
    }
}
