using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;

namespace Millrace.Integration.Connect.Sessions;

/// <summary>TLS and authentication have the same outcome on our own connection and on Npgsql's.</summary>
public sealed class LoginTests(SecuredPostgres server) : IClassFixture<SecuredPostgres>
{
    private const string Password = SecuredPostgres.Password;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("sslmode=require sslrootcert=root.crt")]
    [InlineData("sslmode=verify-full sslrootcert=root.der")]
    [InlineData("user=client sslcert=client.crt sslkey=client.key")]
    [InlineData("user=client sslcert=client.crt sslkey=client.pk8")]
    [InlineData($"user=client sslcert=client.crt sslkey=locked.pk8 sslpassword={Password}")]
    [InlineData($"user=client sslkey=client.p12 sslpassword={Password}")]
    [InlineData("user=client sslkey=both.pem")]
    [InlineData($"user=client sslkey=client.jks sslpassword={Password} sslmode=verify-ca sslrootcert=root.jks")]
    [InlineData($"user=scram password={Password}")]
    [InlineData($"user=scram password={Password} channelBinding=require")]
    [InlineData($"user=scram password={Password} channelBinding=disable requireAuth=!password,!none")]
    public async Task IsAccepted(string settings)
    {
        var endpoint = EndpointOf(settings);

        await using var replication = await ReplicationConnection.OpenAsync(endpoint, "test", Cancellation);
        await using var sql = await SqlSession.OpenAsync(endpoint, "test", 0, Cancellation);

        Assert.True(await server.Postgres.ScalarAsync<bool>("postgres", "SELECT bool_and(ssl) FROM pg_stat_ssl "
            + "JOIN pg_stat_activity USING (pid) WHERE application_name = 'test'"));
    }

    [Theory]
    [InlineData("sslmode=require sslrootcert=other.crt", "is not accepted: it cannot be verified with .*other.crt")]
    [InlineData("sslmode=require sslrootcert=absent.crt", "database.sslrootcert = .*absent.crt' cannot be used")]
    [InlineData("user=client sslcert=client.crt sslkey=locked.pk8 sslpassword=wrong-pw", "sslkey = .*not its password")]
    [InlineData("user=client sslkey=client.jks sslpassword=store-pw", "a key that database.sslpassword does not open")]
    [InlineData("user=client sslcert=client.crt sslkey=server.key", "database.sslkey = ")]
    [InlineData("user=client", @"requires a valid client certificate.*\(28000\)")]
    [InlineData("user=scram", "requests a password")]
    [InlineData("user=scram password=wrong-pw", @"password authentication failed for user ""scram"" \(28P01\)")]
    [InlineData($"user=clear password={Password} requireAuth=scram-sha-256", "method 'password'.*requireAuth")]
    [InlineData($"user=clear password={Password} channelBinding=require", "method 'password'.*channelBinding")]
    [InlineData("channelBinding=require", "method 'none'")]
    [InlineData("dbname=absent", @"database ""absent"" does not exist \(3D000\)")]
    public async Task IsRefusedWithItsCause(string settings, string problem)
    {
        var endpoint = EndpointOf(settings);

        Exception[] errors =
        [
            await Assert.ThrowsAnyAsync<Exception>(() => ReplicationConnection.OpenAsync(endpoint, "t", Cancellation)),
            await Assert.ThrowsAnyAsync<Exception>(() => SqlSession.OpenAsync(endpoint, "t", 0, Cancellation)),
        ];

        Assert.All(errors, error =>
        {
            var fatal = PostgresErrors.Fatal(error, endpoint, "slot");
            Assert.Matches(problem, fatal?.Problem ?? $"retried: {error}");
            Assert.DoesNotContain("-pw", $"{fatal} {endpoint}", StringComparison.Ordinal);
        });
    }

    private PostgresEndpoint EndpointOf(string settings)
    {
        PrivatePostgres.Require();
        var properties = ConnectorUnderTest.Properties(server.Postgres, "postgres", "slot");
        foreach (var pair in settings.Split(' ').Select(setting => setting.Split('=')))
            properties[$"database.{pair[0]}"] = Path.HasExtension(pair[1]) ? server.PathOf(pair[1]) : pair[1];
        return PostgresEndpoint.Of(PostgresConfig.Of(properties));
    }
}
