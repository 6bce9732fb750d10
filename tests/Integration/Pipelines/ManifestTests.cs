using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Shared;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Pipelines;

/// <summary>The life of a file, for a database user who is no superuser. No output has the password.</summary>
public sealed class ManifestTests : IAsyncLifetime
{
    private const string Nothing = "{pipelines: {}, sources: {}, views: [], sinks: {}, connectors: {}, topics: {}}";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("manifest-");
    private MillraceServer _server = null!;

    private string Secret => Path.Combine(_folder.FullName, "password");

    private string Yaml => Path.Combine(_folder.FullName, "shop.yaml");

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(Secret, Password, TestContext.Current.CancellationToken);
        _server = await MillraceServer.Start("--set", $"config.providers.file.param.allowed.paths={Secret}");
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task AFileIsCheckedAppliedChangedAndDeleted()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        var copy = await CreateDatabasesAsync(postgres);
        var file = FileOf(postgres.Port);
        var refused = await RunAsync(2, "apply", file.Replace("sum(total)", "sum(totl)").Replace("ms: 9", "ms: x"));
        Assert.Contains("shop.yaml:16:20: materialized view spent: column \"totl\"", refused);
        Assert.Contains("topic clicks:", refused);
        Assert.Contains("Fix: correct the key where", await RunAsync(2, "plan", file.Replace("id < 2", "di < 2")));
        Assert.Equal("{}", (await _server.RunAsync(0, "export")).Trim());

        await InterruptAsync(file);
        await ApplyAsync(file);
        await UntilAsync(copy, "SELECT email, total FROM accounts, orders", "***|5");
        await UntilAsync(copy, "SELECT sum(amount) FROM spent", "12");
        var export = JsonNode.Parse(await _server.RunAsync(0, "export", "--json"))!;
        Assert.Equal(["clicks"], export["topics"]!.AsObject().Select(it => it.Key));
        Assert.Equal(["archive"], export["connectors"]!.AsObject().Select(it => it.Key));
        Assert.Contains("belongs to", await RunAsync(2, "plan", "topics: {spent: {partitions: 2}}"));
        Assert.Contains("spent would stop", await RunAsync(2, "plan", file.Replace("[orders]", "[accounts]")));
        Assert.Contains("depends on it", await RunAsync(2, "apply", "views: []", "--delete"));

        file = file.Replace("mask: accounts.email", "jobs: 2").Replace("[orders]", "[orders, accounts]")
            .Replace("FROM orders", "FROM orders WHERE id IN (SELECT id FROM accounts)")
            .Replace("partitions: 2", "partitions: 3").Replace("batch.size: 10", "batch.size: 20");
        var steps = JsonNode.Parse(await RunAsync(1, "plan", file, "--check", "--json"))!["steps"]!.AsArray();
        Assert.Equal(["copy", "shop", "clicks", "archive", "spent", "totals"], steps.Select(it => $"{it!["name"]}"));
        Assert.Equal(["public.accounts"], steps[0]!["copies"]!.AsArray().GetValues<string>());
        Assert.Equal(["spent"], steps[4]!["rebuilds"]!.AsArray().GetValues<string>());
        await ApplyAsync(file);
        await UntilAsync(copy, "SELECT email, (SELECT sum(amount) FROM spent) FROM accounts", "ann|5");

        Assert.Equal("No changes.\n", await RunAsync(0, "apply", "topics:", "--delete"));
        Assert.EndsWith("pipeline copy\nNo changes.\n", await RunAsync(0, "apply", Nothing));
        await ApplyAsync(Nothing);
        Assert.Equal("{}", (await _server.RunAsync(0, "export")).Trim());
        await UntilAsync(copy, "SELECT count(*) FROM pg_replication_slots", "0");
    }

    [Fact]
    public async Task OmittedRetentionAndTheRowsThatARepairHasRemovedStay()
    {
        var cli = new CommandLine(_server.Bootstrap);
        await cli.Run("topic create millrace-removed-clicks");
        await cli.Run("topic create clicks -c delete.retention.ms=9000000000 -c local.retention.ms=9000 "
            + "-c local.retention.bytes=9000 -c remote.log.copy.disable=true");

        Assert.Equal("No changes.\n", await RunAsync(0, "apply", "topics: {clicks: {partitions: 1}}", "--delete"));
        Assert.DoesNotContain("removed", await _server.RunAsync(0, "export"));
    }

    private static async Task<TestDatabase> CreateDatabasesAsync(PrivatePostgres postgres)
    {
        var shop = await TestDatabase.CreateAsync(postgres, "shop");
        var copy = await TestDatabase.CreateAsync(postgres, "copy");
        await shop.RunAsync($"""
            CREATE ROLE app LOGIN REPLICATION PASSWORD '{Password}';
            GRANT SET ON PARAMETER session_replication_role TO app;
            ALTER DATABASE shop OWNER TO app; ALTER DATABASE copy OWNER TO app; SET LOCAL ROLE app;
            CREATE TABLE accounts (id int PRIMARY KEY, email text); CREATE TABLE orders (id int PRIMARY KEY, total int);
            INSERT INTO accounts VALUES (1, 'ann'); INSERT INTO orders VALUES (1, 5), (2, 7)
            """);
        await copy.RunAsync("SET LOCAL ROLE app; CREATE TABLE spent (id int PRIMARY KEY, amount bigint)");
        await postgres.RequirePasswordAsync("app", "scram-sha-256");
        return copy;
    }

    private Task UntilAsync(TestDatabase database, string query, string row) => Poll.Until(
        async () => (await database.LinesAsync("SELECT 1 FROM pg_tables WHERE tablename IN ('accounts', 'orders')"))
            .SequenceEqual(["1", "1"]) && (await database.LinesAsync(query)).SequenceEqual([row]),
        () => $"{query}\n{_server.Errors}");

    private string FileOf(int port) => $$"""
        x-shop: &shop
          source: postgresql://app@127.0.0.1:{{port}}/shop
          source_password: ${file:{{Secret}}}
        pipelines:
          copy:
            <<: *shop
            target: postgres://app:{{Password}}@127.0.0.1:{{port}}/copy
            mask: accounts.email
            where: {orders: id < 2}
        sources:
          shop: {<<: *shop, tables: [orders]}
        views: |
          CREATE SCHEMA web; CREATE STREAM web.visits (id int) WITH (topic = 'clicks');
          CREATE FUNCTION same(n bigint) RETURNS bigint LANGUAGE sql RETURN n;
          CREATE MATERIALIZED VIEW IF NOT EXISTS spent AS
            SELECT id, sum(total) + same(0) AS amount FROM orders GROUP BY id;
          CREATE INDEX largest ON spent (amount DESC);
          CREATE TYPE mood AS ENUM ('good'); ALTER STREAM web.visits ADD COLUMN mood mood;
        sinks:
          totals:
            from: spent
            config: &jdbc
              connector.class: io.debezium.connector.jdbc.JdbcSinkConnector
              connection: {url: "jdbc:postgresql://127.0.0.1:{{port}}/copy", username: app, password: {{Password}} }
              insert.mode: upsert
              primary.key.mode: record_key
              delete.enabled: true
              batch.size: 10
        connectors:
          archive:
            config: {<<: *jdbc, topics: [clicks]}
        topics:
          clicks:
            partitions: 2
            config: {retention.ms: 9000000, cleanup.policy: [compact, delete], min.cleanable.dirty.ratio: 0.50}
        """;

    private Task<string> RunAsync(int code, string command, string file, params string[] options)
    {
        File.WriteAllText(Yaml, file);
        return _server.RunAsync(code, [command, Yaml, .. options]);
    }

    /// <summary>Kills the command when its second step has begun.</summary>
    private async Task InterruptAsync(string file)
    {
        using var deadline = ChildProcess.Deadline();
        await File.WriteAllTextAsync(Yaml, file, deadline.Token);
        await using var command = MillraceServer.Run("apply", Yaml, "--http", _server.Http);
        Assert.True(await command.Output.ReadLineAsync(deadline.Token) == "create topic clicks", command.Errors);
        Assert.Equal("create pipeline copy", await command.Output.ReadLineAsync(deadline.Token));
        await command.Kill();
    }

    private async Task ApplyAsync(string file)
    {
        await RunAsync(0, "apply", file, "--delete");
        Assert.Equal("No changes.\n", await RunAsync(0, "apply", file, "--delete"));
        Assert.Equal("No changes.\n", await RunAsync(0, "apply", await _server.RunAsync(0, "export"), "--delete"));
    }
}
