using Millrace.Connect.Copying;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Servers;

internal sealed class MySqlCatalogSession(Server server) : ICatalogSession
{
    public async Task<CatalogResult> QueryAsync(string sql, CancellationToken cancellation) =>
        new([], await server.QueryAsync(sql, cancellation));

    public bool IsRefusal(Exception error) => error is MySqlServerException { SqlState: ['4', '2', ..] or "HY000" };

    public ValueTask DisposeAsync() => server.DisposeAsync();
}
