using Millrace.Connect.Copying;
using Millrace.Connect.Postgres.Sessions.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>Polls the catalog with queries that leave no transaction or setting behind.</summary>
internal sealed class CatalogWatch(WatchSession session) : ICatalogSession
{
    public Task<CatalogResult> QueryAsync(string sql, CancellationToken cancellation) => session.GetAsync(
        connection => new PostgresCatalogSession(connection).QueryAsync(sql, cancellation), cancellation);

    public bool IsRefusal(Exception error) => error is PostgresException { IsTransient: false };

    public ValueTask DisposeAsync() => session.DisposeAsync();
}
