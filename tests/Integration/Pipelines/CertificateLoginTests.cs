using System.Security.Cryptography.X509Certificates;
using Millrace.Integration.Connect;
using Millrace.Integration.Connect.Sessions;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Pipelines between databases that admit only clients with a certificate.</summary>
[Collection(nameof(BinlogServers))]
public sealed class CertificateLoginTests(SecuredPostgres secured, BinlogServers binlogs)
    : IClassFixture<SecuredPostgres>
{
    /// <summary>A URL would change it.</summary>
    private const string StorePassword = "a+b%41&c=d";

    [Fact]
    public async Task BothDatabasesAreSourceAndTargetWithKeystores()
    {
        PrivatePostgres.Require();
        var (postgres, mariadb) = (secured.Postgres, await binlogs.GetAsync("mariadb"));
        await mariadb.ScriptAsync("CREATE USER certified REQUIRE SUBJECT '/CN=own'; GRANT ALL ON *.* TO certified");
        await TestDatabase.CreateAsync(postgres, "certified");
        await TestDatabase.CreateAsync(mariadb, "certified");
        await TestDatabase.CreateAsync(postgres, "returned");
        await postgres.SqlAsync("certified", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)");

        var files = binlogs.Certificates;
        using var own = files.Client("CN=own");
        var passwordFile = files.Write("certified.password", StorePassword);
        var middle = $"mariadb://certified@127.0.0.1:{mariadb.Port}/certified?sslmode=verify-full"
            + $"&sslrootcert={Store("certified-ca.p12", files.Authority)}"
            + $"&sslcert={Store("certified.p12", own)}&sslpassword=${{file:{passwordFile}}}";
        var first = PostgresUrl("certified", $"sslcert={secured.PathOf("client.p12")}");
        var last = PostgresUrl(
            "returned", $"sslcert={secured.PathOf("client.crt")}&sslkey={secured.PathOf("locked.pk8")}");

        await using var server = await MillraceServer.Start(
            "--set", $"config.providers.file.param.allowed.paths={passwordFile}");
        var printed = await server.RunAsync(0, "replicate", first, middle, "--name", "there")
            + await server.RunAsync(0, "replicate", middle, last, "--name", "back");
        await postgres.SqlAsync("certified", "INSERT INTO t VALUES (2)");
        await Poll.Until(
            async () => await postgres.ScalarAsync<long>("returned", "SELECT sum(id) FROM t") == 3,
            () => server.Errors);

        printed += await server.RunAsync(0, "pipeline", "verify", "back");
        printed += await server.RunAsync(0, "replicate", first, middle, "--name", "there");
        await TestDatabase.CreateAsync(postgres, "planned");
        var planned = PostgresUrl("planned", $"sslcert={secured.PathOf("client.p12")}");
        printed += await server.RunAsync(0, "replicate", first, planned, "--name", "planned", "--dry-run");
        Assert.Contains("cannot use the source",
            await server.RunAsync(2, "replicate", first + "-changed", middle, "--name", "there"));
        Assert.Contains("cannot use the target",
            await server.RunAsync(2, "replicate", first, middle + "-changed", "--name", "there"));
        printed += await server.RunAsync(0, "pipeline", "verify", "there");
        Assert.DoesNotContain(SecuredPostgres.Password, printed + server.Errors);
        await server.RunAsync(0, "pipeline", "delete", "back");
        await server.RunAsync(0, "pipeline", "delete", "there");
    }

    private string Store(string name, X509Certificate2 certificate)
    {
        var path = binlogs.Certificates.Write(name, "");
        File.WriteAllBytes(path, certificate.Export(X509ContentType.Pkcs12, StorePassword));
        return path;
    }

    private string PostgresUrl(string database, string certificate) =>
        $"postgresql://client@127.0.0.1:{secured.Postgres.Port}/{database}?sslmode=verify-full"
        + $"&sslrootcert={secured.PathOf("root.crt")}&{certificate}&sslpassword={SecuredPostgres.Password}";
}
