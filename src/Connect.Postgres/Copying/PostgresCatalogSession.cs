using Millrace.Connect.Copying;
using Npgsql;

namespace Millrace.Connect.Postgres.Copying;

internal sealed class PostgresCatalogSession(NpgsqlConnection connection) : ICatalogSession
{
    public async Task<CatalogResult> QueryAsync(string sql, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(sql, connection) { AllResultTypesAreUnknown = true };
        return await CatalogResult.OfAsync(command, cancellation);
    }

    public bool IsRefusal(Exception error) => error is PostgresException { IsTransient: false };

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
