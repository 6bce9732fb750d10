using System.Data.Common;
using Millrace.Credentials.Certificates;

namespace Millrace.Connect.SqlServer.Driver;

/// <summary>A connection of the source. Each statement names its database and commits by itself.</summary>
internal sealed class Session(ISqlServerDriver driver) : IAsyncDisposable
{
    /// <summary>The source gives way in a deadlock, and tries again.</summary>
    private const string Settings = "SET NOCOUNT ON; SET DEADLOCK_PRIORITY LOW;";

    public static async Task<Session> OpenAsync(
        ISqlServerDriver driver, string connectionString, Truststore? truststore, CancellationToken cancellation)
    {
        var session = new Session(driver);
        try
        {
            await session.SendAsync(
                new DriverRequest(connectionString, Settings) { Truststore = truststore }, cancellation);
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    public async Task<List<string?[]>> QueryAsync(string database, string sql, CancellationToken cancellation) =>
        (await SendAsync(RequestOf(database, sql, readsVersions: false), cancellation)).Rows ?? [];

    /// <summary>Returns the first page of a result, and abandons the rest, so that the query keeps no lock.</summary>
    public Task<DriverResponse> PageAsync(string database, string sql, CancellationToken cancellation) => SendAsync(
        RequestOf(database, sql, readsVersions: false) with { IsPaged = true, EndsAfterPage = true }, cancellation);

    /// <summary>Returns the first page of a result that stays open. Until its end it may block writers.</summary>
    /// <param name="readsVersions">Whether to use snapshot isolation, which locks no row.</param>
    public Task<DriverResponse> OpenResultAsync(
        string database, string sql, bool readsVersions, CancellationToken cancellation) =>
        SendAsync(RequestOf(database, sql, readsVersions) with { IsPaged = true }, cancellation);

    public Task<DriverResponse> NextPageAsync(CancellationToken cancellation) =>
        SendAsync(new DriverRequest { IsPaged = true }, cancellation);

    public ValueTask DisposeAsync() => driver.DisposeAsync();

    /// <summary>An isolation level outlasts its batch, so each batch sets its own.</summary>
    private static DriverRequest RequestOf(string database, string sql, bool readsVersions) => new(
        Sql: $"USE {TSql.Name(database)}; SET TRANSACTION ISOLATION LEVEL "
            + $"{(readsVersions ? "SNAPSHOT" : "READ COMMITTED")}; {sql}");

    private async Task<DriverResponse> SendAsync(DriverRequest request, CancellationToken cancellation) =>
        await driver.SendAsync(request, cancellation) is var response && response.Error is null ? response
            : throw new SqlServerException(response);
}

/// <summary>An error of the server or the driver.</summary>
internal sealed class SqlServerException(DriverResponse response) : DbException($"{response.Error} ({response.Number})")
{
    public int Number => response.Number;

    public bool IsLost => response.IsLost;

    public override bool IsTransient => IsLost || TransientErrors.OfSqlServer(Number);

    /// <summary>A table or column has gone since the catalog was read.</summary>
    public bool IsStale => Number is 207 or 208;

    /// <summary>The user lacks a permission on a table or column.</summary>
    public bool IsDenied => Number is 229 or 230;
}
