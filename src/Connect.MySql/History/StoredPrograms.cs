using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.History;

/// <summary>
/// The server's routines, triggers and views, as far as the user may see them. Each text is empty if the user may see
/// only the name. Immutable.
/// </summary>
internal sealed class StoredPrograms(
    ILookup<TableName, string> routines, ILookup<TableName, string> triggers, ILookup<TableName, string> views)
{
    public static async Task<StoredPrograms> ReadAsync(Server server, CancellationToken cancellation)
    {
        return new StoredPrograms(
            await QueryAsync("ROUTINE_SCHEMA, ROUTINE_NAME, ROUTINE_DEFINITION", "ROUTINES"),
            await QueryAsync("EVENT_OBJECT_SCHEMA, EVENT_OBJECT_TABLE, ACTION_STATEMENT", "TRIGGERS"),
            await QueryAsync("TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION", "VIEWS"));

        async Task<ILookup<TableName, string>> QueryAsync(string columns, string table) =>
            (await server.QueryAsync($"SELECT {columns} FROM information_schema.{table}", cancellation))
            .ToLookup(row => Folded(new TableName(row[0]!, row[1]!)), row => row[2] ?? "");
    }

    /// <summary>The bodies of the function and the procedure of this name.</summary>
    public IEnumerable<string> Routines(TableName name) => routines[Folded(name)];

    /// <summary>The bodies of a table's triggers.</summary>
    public IEnumerable<string> Triggers(TableName table) => triggers[Folded(table)];

    /// <summary>The query of a view; null if the name is no view's.</summary>
    public string? View(TableName name) => views[Folded(name)].FirstOrDefault();

    private static TableName Folded(TableName name) =>
        new(name.Database.ToLowerInvariant(), name.Table.ToLowerInvariant());
}
