using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>
/// Collects the tables that a statement may have changed if it is logged without rows: those that it writes, and those
/// that its functions, triggers and views write.
/// </summary>
/// <param name="server">The server.</param>
/// <param name="catalog">The definitions at the statement.</param>
/// <param name="programs">The stored programs as they are now.</param>
/// <param name="isTemporary">Whether a name stands for a temporary table in the statement's session.</param>
internal sealed class StatementReach(
    Server server, Catalog catalog, StoredPrograms programs, Func<TableName, bool> isTemporary)
{
    private readonly HashSet<Mention> _called = [];

    /// <summary>The permanent tables that may have changed.</summary>
    public HashSet<TableName> Tables { get; } = [];

    /// <summary>The databases with a program that ran and cannot be read, so that any table may have changed.</summary>
    public HashSet<string> Databases { get; } = [];

    /// <param name="statement">A statement or the body of a program.</param>
    /// <param name="database">Its default database.</param>
    public void Add(RowStatement statement, string database)
    {
        if (statement.IsUnreadable)
            Databases.Add(database);
        var assigned = statement.Candidates
            .Where(it => catalog.Find(it.Table) is not { Unknown: null } table || table.IndexOf(it.Column) >= 0);
        foreach (var table in statement.Tables.Concat(assigned.Select(it => it.Table)))
            AddTable(table);
        foreach (var call in statement.Calls.Where(_called.Add))
        {
            // An unqualified name that is no routine's is a built-in function or a keyword.
            foreach (var body in call.IsQualified
                ? programs.Routines(call.Name).DefaultIfEmpty("") : programs.Routines(call.Name))
                AddProgram(body, call.Name.Database, database);
        }
    }

    private void AddTable(TableName name)
    {
        var view = programs.View(name);
        if ((view is null && isTemporary(name)) || !Tables.Add(name))
            return;
        foreach (var body in programs.Triggers(name))
            AddProgram(body, name.Database, name.Database);
        if (view is "")
            Databases.Add(name.Database);
        foreach (var mention in RowStatementParser.NamesIn(view ?? "", server.Session(name.Database))
            .Where(it => catalog.Find(it.Name) is not null || programs.View(it.Name) is not null))
            AddTable(mention.Name);
    }

    private void AddProgram(string body, string database, string callersDatabase)
    {
        if (body.Length == 0)
            Databases.UnionWith([database, callersDatabase]);
        else
            Add(RowStatementParser.Parse(body, server.Session(database)), database);
    }
}
