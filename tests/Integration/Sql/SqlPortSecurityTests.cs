using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Sql;

/// <summary>The SQL port has the server's users, TLS, ACLs and audit log.</summary>
public sealed class SqlPortSecurityTests
{
    private readonly int _port = FreePort.Next();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task UsersLogInOverTlsAndGetOnlyWhatTheirAclsAllow()
    {
        using var certificates = new TestCertificates();
        await using var server = await MillraceServer.Start(
        [
            "--sql", $"127.0.0.1:{_port}", .. SecuredHttp.Arguments(["admin"],
            [
                .. certificates.ServerSettings, "listener.name.sql.ssl.client.auth=requested", "audit.log.enable=true",
                "sql.max.connections=4", "sasl.scram.initial.credentials=SCRAM-SHA-256=[name=ann,password=ann-secret];"
                + "SCRAM-SHA-512=[name=bob,password=bob-secret]",
            ]),
        ]);
        var tls = $"SSL Mode=VerifyFull;Root Certificate={certificates.CaFile}";
        await using var admin = await OpenAsync("admin", tls);
        await RunAsync(admin, "CREATE STREAM salaries (n text) WITH (topic = 'salaries', format = 'json');"
            + "INSERT INTO salaries VALUES ('top-secret')");
        await using var ann = await OpenAsync("ann", $"{tls};Require Auth=ScramSHA256");
        await using var bob = await OpenAsync("bob", tls);
        Assert.Equal("42501", await StateOf(RunAsync(ann, "SELECT * FROM salaries")));
        Assert.Equal("42501", await StateOf(RunAsync(bob, "DROP STREAM salaries")));
        const string Listed = "SELECT count(*) FROM pg_class WHERE relname = 'salaries'";
        Assert.Equal((0L, 1L), (await RunAsync(ann, Listed), await RunAsync(admin, Listed)));
        Assert.Equal("42P01", await StateOf(RunAsync(ann, "SELECT 'salaries'::regclass::text")));
        Assert.Equal("42501", await StateOf(RunAsync(ann, "ALTER STREAM salaries RENAME TO mine")));

        Assert.Equal("28000", await StateOf(OpenAsync("ann", "SSL Mode=Disable")));
        foreach (var user in new[] { "ann", "bob", "nobody" })
            Assert.Equal("28P01", await StateOf(OpenAsync(user, $"{tls};Password=wrong")));
        Assert.Equal("3D000", await StateOf(OpenAsync("ann", $"{tls};Database=postgres")));

        var profile = certificates.Write("carl.properties",
            string.Concat(certificates.ClientProperties("carl").Select(it => $"{it.Key}={it.Value}\n")));
        Assert.Equal("CN=carl\n", await ChildProcess.Run("", MillraceServer.Program,
            "sql", "--sql", $"127.0.0.1:{_port}", "--client-config", profile, "-o", "name", "SELECT current_user"));
        Assert.Equal("ann\n", await UntilAdmittedAsync(certificates));

        using var cluster = new KafkaCluster(server.Bootstrap, SecuredHttp.ClientProperties("admin"));
        NpgsqlConnection? last = null;
        await Poll.Until(
            async () => await StateOf(Task.Run(async () => last = await OpenAsync("bob", tls), Token)) == "",
            () => "an ended session still counts");
        await using (last)
            Assert.Equal("53300", await StateOf(OpenAsync("bob", tls)));
        await cluster.Users.DeleteAsync("bob", ScramMechanism.ScramSha512, Token);
        Assert.Equal("28000", await StateOf(RunAsync(bob, "SELECT 1")));

        Assert.Equal(0, await server.Terminate());
        var audit = await ChildProcess.Run("", MillraceServer.Program, "audit", "list", server.Data);
        Assert.All(
            ["User:admin.*CREATE STREAM.*salaries", "User:bob.*DROP STREAM", "User:nobody", "User:ann.*SCRAM-SHA-256"],
            (string entry) => Assert.Matches(entry, audit));
        Assert.DoesNotContain("-secret", audit + server.Errors, StringComparison.Ordinal);
    }

    private static async Task<object?> RunAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync(Token);
    }

    /// <summary>Returns an empty SQLSTATE for success.</summary>
    private static async Task<string> StateOf(Task work) =>
        await Record.ExceptionAsync(() => work) is { } error ? Assert.IsType<PostgresException>(error).SqlState : "";

    /// <summary>Logs in with libpq. The server may not have noticed yet that the previous client has left.</summary>
    private async Task<string> UntilAdmittedAsync(TestCertificates certificates)
    {
        var (output, errors) = ("", "");
        await Poll.Until(async () =>
        {
            await using var psql = ChildProcess.Start("psql", "-XAtc", "SELECT current_user",
                $"postgresql://ann:ann-secret@127.0.0.1:{_port}/millrace?sslmode=verify-full"
                + $"&sslrootcert={certificates.CaFile}");
            output = await psql.Output.ReadToEndAsync(Token);
            await psql.Exit(Token);
            return !(errors = psql.Errors).Contains("too many clients", StringComparison.Ordinal);
        }, () => errors);
        return output + errors;
    }

    private async Task<NpgsqlConnection> OpenAsync(string user, string more)
    {
        var connection = new NpgsqlConnection($"Host=127.0.0.1;Port={_port};Database=millrace;Username={user};"
            + $"Password={user}-secret;Pooling=false;Timeout=120;Command Timeout=120;"
            + $"GSS Encryption Mode=Disable;{more}");
        await connection.OpenAsync(Token);
        return connection;
    }
}
