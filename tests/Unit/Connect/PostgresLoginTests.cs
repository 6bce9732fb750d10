using System.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;

namespace Millrace.Unit.Connect;

public sealed class PostgresLoginTests
{
    [Theory]
    [InlineData(false, 0, "")]
    [InlineData(false, 3, "")]
    [InlineData(false, 12, "v= ")]
    [InlineData(true, 0, "")]
    [InlineData(true, 12, "v=AAAA")]
    public void ScramEndsOnlyWithTheProofOfTheServer(bool afterChallenge, byte request, string data)
    {
        var login = new PostgresLogin(new PostgresEndpoint("db", 5432, "user", "password", "app"), null);
        var first = Encoding.UTF8.GetString(login.Respond(Request(10, "SCRAM-SHA-256\0\0"))!);
        if (afterChallenge)
            login.Respond(Request(11, $"r={first.Split(",r=")[1]}more,s=c2FsdA==,i=1"));

        Assert.Throws<AuthenticationFailedException>(() => login.Respond(Request(request, data)));
        Assert.False(login.IsComplete);
    }

    [Theory]
    [InlineData("db", "db:5432")]
    [InlineData("a:1, b", "a:1, b:5432")]
    [InlineData("::1,[::2],[::3]:7", "[::1]:5432, [::2]:5432, [::3]:7")]
    [InlineData("/run/postgresql", "/run/postgresql/.s.PGSQL.5432")]
    public void HostListsAreRead(string hosts, string address) =>
        Assert.Equal(address, PostgresEndpoint.Of(Config("database.hostname", hosts)).Address);

    [Theory]
    [InlineData("database.hostname", "a,,b")]
    [InlineData("database.hostname", "a:0")]
    [InlineData("database.hostname", "postgres://user:secret@db/app")]
    [InlineData("database.requireAuth", "md5,!password")]
    [InlineData("database.requireAuth", "scram")]
    [InlineData("database.requireAuth", "gss")]
    public void WrongValuesAreRefused(string key, string value)
    {
        var error = Assert.Throws<ConfigException>(() => Config(key, value));

        Assert.Equal(key, error.Key);
        Assert.DoesNotContain("secret", error.Message, StringComparison.Ordinal);
    }

    private static byte[] Request(byte code, string data) => [0, 0, 0, code, .. Encoding.UTF8.GetBytes(data)];

    private static ConnectorConfig Config(string key, string value) => PostgresConfig.Of(
        new Dictionary<string, string>
        {
            ["topic.prefix"] = "shop",
            ["database.hostname"] = "db",
            ["database.user"] = "user",
            ["database.dbname"] = "app",
            [key] = value,
        });
}
