using System.Data.Common;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Addresses;
using Millrace.Connect.Config;
using Millrace.Credentials.Http;
using Millrace.ObjectStores;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Unit.Connect.Pipelines;

/// <summary>The strings that clients and providers hand out. Nothing here connects.</summary>
public sealed class ConnectionStringTests
{
    private const string Postgres = "postgresql://u:hunter2@db/shop", MySql = "mysql://u:hunter2@db/shop";
    private const string SqlServer = "sqlserver://u:hunter2@db:1433/shop";

    [Theory]
    [InlineData($"{Postgres}?sslmode=require&channel_binding=require", null)]
    [InlineData($"{Postgres}?options=-c%20work_mem%3D8MB", null)]
    [InlineData($"{Postgres}?connect_timeout=5&keepalives_idle=9", $"{Postgres}?connect_timeout=&keepalives_idle=")]
    [InlineData($"{Postgres}?target_session_attrs=read-write&sslmode=allow", $"{Postgres}?sslmode=prefer")]
    [InlineData($"{Postgres}?ssl=true", $"{Postgres}?sslmode=require")]
    [InlineData($"{Postgres}?sslrootcert=system", $"{Postgres}?sslmode=verify-full")]
    [InlineData($"{Postgres}?sslmode=require&sslrootcert=ca", $"{Postgres}?sslmode=verify-ca&sslrootcert=ca")]
    [InlineData($"{Postgres}?schema=public&pgbouncer=true", $"{Postgres}?schema=")]
    [InlineData($"{Postgres}?sslcert=ca&sslidentity=own", $"{Postgres}?sslrootcert=ca&sslcert=own&sslmode=verify-ca")]
    [InlineData("postgres://db/shop?user=u&password=hunter2", Postgres)]
    [InlineData("postgresql://u@:5433/shop?host=/run/pg", "postgresql://u@%2Frun%2Fpg:5433/shop")]
    [InlineData("postgresql+psycopg2://u@/shop?host=a:1&host=b:2", "postgresql://u@a:1,b:2/shop")]
    [InlineData("host=a,::1 port = 1,2 user=u dbname='my shop'", "postgresql://u@a:1,[::1]:2/my%20shop")]
    [InlineData("jdbc:postgresql://db/shop?user=u&password=hunter2&ssl", $"{Postgres}?sslmode=verify-full")]
    [InlineData("Host=db;Username=u;Password=hunter2;Database=shop;SSL Mode=Require;Trust Server Certificate=true",
        $"{Postgres}?sslmode=require")]
    [InlineData($"{MySql}?ssl-mode=REQUIRED", $"{MySql}?sslmode=require")]
    [InlineData($"{MySql}?sslaccept=strict", $"{MySql}?sslmode=verify-full")]
    [InlineData("mysql+pymysql://u:hunter2@db/shop?charset=utf8mb4", $"{MySql}?charset=")]
    [InlineData($"jdbc:{MySql}?useSSL=false&allowPublicKeyRetrieval=true", $"{MySql}?sslmode=disable")]
    [InlineData($"jdbc:{MySql}?useSSL=true&verifyServerCertificate=true", $"{MySql}?sslmode=verify-ca")]
    [InlineData("server=db; uid=u; pwd=hunter2; database=shop; Max Pool Size=3;", $"{MySql}?Max_Pool_Size=")]
    [InlineData("mariadb:Server=db;User ID=u;Database=shop", "mariadb://u@db/shop")]
    [InlineData("Server=tcp:db,1433;Initial Catalog=shop;User ID=u;Password=hunter2;Encrypt=True", SqlServer)]
    [InlineData("jdbc:sqlserver://db:1433;databaseName=shop;user=u;password={hunter2};trustServerCertificate=true",
        $"{SqlServer}?sslmode=require")]
    public void EachFormBecomesAUrlThatReadsAsItself(string text, string? url)
    {
        url ??= text;
        Assert.Equal(url, ConnectionString.Read(ConnectionString.Target, text)?.Url);
        Assert.Equal(url, ConnectionString.Read(ConnectionString.Target, url)?.Url);
        Assert.Equal(url.EndsWith('=') ? 1 : 0, DatabaseUrl.OfTarget(Plugins.All, url).Warnings.Count);
    }

    [Theory]
    [InlineData($"{Postgres}?sslcrl=/list&gssencmode=require", "has sslcrl, gssencmode")]
    [InlineData($"{Postgres}?slmode=verify-full", "has slmode")]
    [InlineData($"{Postgres}?sslmode=verify", "unknown value of sslmode")]
    [InlineData($"{Postgres}?target_session_attrs=standby", "has target_session_attrs")]
    [InlineData($"{Postgres}?options=-c%20role%3Dreader", "has options")]
    [InlineData($"{Postgres}?pgbouncer=true", "direct address")]
    [InlineData($"{Postgres}?passfile=/etc/passwords", "the user's machine")]
    [InlineData("service=shop", "the user's machine")]
    [InlineData("host=db user=u password=my hunter2", "malformed")]
    [InlineData("postgresql://u:1?hunter2@db/shop", "malformed")]
    [InlineData("Server=db;User ID=u;Password=hunter2", "does not show its product")]
    [InlineData($"jdbc:{MySql}?allowPublicKeyRetrieval=false", "has allowPublicKeyRetrieval")]
    public void WhatCannotBeHonouredIsRefusedByName(string text, string expected)
    {
        var refusal = Assert.Throws<ConnectorException>(() => DatabaseUrl.OfSource(Plugins.All, text));
        Assert.Contains(expected, refusal.Message);
        Assert.DoesNotContain("hunter2", refusal.Message);
    }

    [Fact]
    public void AnyPasswordSurvivesEachQuoting()
    {
        var random = new Random(1);
        for (var i = 0; i < 300; i++)
        {
            var password = random.GetString("a1 ;=&?/@:%+#'\"\\{}$é", random.Next(1, 8));
            var list = new DbConnectionStringBuilder { ["Host"] = "db", ["Password"] = password };
            string[] texts =
            [
                $"{list.ConnectionString};Username=u;Database=shop",
                $"password='{password.Replace(@"\", @"\\").Replace("'", @"\'")}' host=db user=u dbname=shop",
                $"jdbc:mysql://db/shop?user=u&password={System.Net.WebUtility.UrlEncode(password)}",
            ];
            Assert.All(texts, text => Assert.Equal(password, DatabaseUrl.OfSource(Plugins.All, text).Password));
        }
    }

    [Theory]
    [InlineData("u@127.0.0.1/shop?auth=entra", "own credentials go only to")]
    [InlineData("u@127.0.0.1/shop?auth=cloudsql", "own credentials go only to")]
    [InlineData("u@127.0.0.1/shop?auth=rds&auth_region=eu-west-1", "own credentials go only to")]
    [InlineData("u:secret@127.0.0.1/shop?auth=cloudsql&sslmode=prefer", "requires TLS")]
    [InlineData("u:secret@127.0.0.1/shop?auth=entra&auth_id=client", "auth_tenant")]
    [InlineData("u:secret@127.0.0.1/shop?auth_id=client", "no effect")]
    public void ATokenLoginIsCheckedBeforeAnyTokenIsRequested(string login, string expected)
    {
        foreach (var text in (string[])[$"postgresql://{login}", $"mysql://{login}"])
        {
            var (source, target) = (DatabaseUrl.OfSource(Plugins.All, text), DatabaseUrl.OfTarget(Plugins.All, text));
            var pair = new TargetProperties((SourceScheme)source.Scheme, (TargetScheme)target.Scheme);
            AssertRefused(SourceProperties.Of(Plugins.All, "shop", source, new PipelineRequest()));
            AssertRefused(pair.OfSession(Plugins.All, "shop", target));
        }

        void AssertRefused(Dictionary<string, string> properties) =>
            Assert.Contains(expected, Assert.Throws<ConfigException>(() => Plugins.All.Validate(properties)).Message);
    }

    /// <summary>The expected signature is what botocore computes for these inputs.</summary>
    [Fact]
    public async Task AnRdsTokenHasTheSignatureOfAmazonsSdk() => Assert.EndsWith(
        "&X-Amz-Signature=d1138cdbc0ca63eec012ec0fc6c2267e03642168f5884a7795320d4c18374c61",
        await DatabaseTokens.OfRdsAsync(new(TokenIssuer.Rds, "akid", HttpFactory.Unrestricted) { Region = "us-east-1" },
            new("prod-instance.us-east-1.rds.amazonaws.com", 3306), "someusername", "skid",
            new DateTime(2016, 11, 7, 17, 39, 33, DateTimeKind.Utc)));
}
