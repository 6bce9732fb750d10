using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Where the queries of a comparison run: in a session, or in a view of the source.</summary>
internal sealed record CheckedDatabase(
    SqlDialect Dialect, Func<string, CancellationToken, Task<List<string?[]>>> QueryAsync)
{
    /// <summary>MySQL's settings would outlast the query, so they are left to the owner of the session.</summary>
    public static CheckedDatabase Of(Database database)
    {
        var settings = database.Dialect is PostgresDialect ? $"{ChecksumSql.Of(database).Settings}; " : "";
        return new(database.Dialect, (sql, cancellation) => database.QueryAsync(settings + sql, cancellation));
    }

    public static CheckedDatabase Of(ISourceSnapshot view, SqlDialect dialect) =>
        new(dialect, (sql, cancellation) => view.QueryAsync(ChecksumSql.Of(dialect).Settings, sql, cancellation));
}
