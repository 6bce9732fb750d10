using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>EXPORT VIEW ... AS CSHARP.</summary>
internal sealed class ClassExports(SessionContext session)
{
    /// <summary>A source stands for those of its tables and views that the user may describe.</summary>
    public async Task<SqlResult> ExportAsync(ExportView statement, Catalog catalog, CancellationToken cancellation)
    {
        var write = session.Engine.Host.WriteClasses
            ?? throw SqlException.Unsupported("exporting classes in this program", statement.At);
        var name = catalog.Require(statement.Name).Name;
        List<Relation> relations = catalog.Entries[name].Capture is null
            ? [await session.Permissions.DescribableAsync(statement.Name, catalog, cancellation)]
            : [.. (await session.Permissions.ObjectsAsync(cancellation))
                .Where(it => (it.Entry.Source ?? it.Relation.Database?.Source) == name).Select(it => it.Relation)];
        if (relations is [] or [{ Columns: [] }])
            throw new SqlException(SqlState.WrongObjectType, $"\"{name}\" has no rows", statement.Name.At)
            {
                Hint = "Name a view, a table, a stream, or a source that has tables.",
            };
        return ShowStatements.TextRows(
            "EXPORT", statement, write(name, relations).Split('\n').Select(line => new[] { line }));
    }
}
