using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A source with a real standby. PostgreSQL says whom its commits wait for.</summary>
public sealed class SynchronousStandbyTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    private const string Setting = "synchronous_standby_names";

    [Fact]
    public async Task NoCaptureTakesTheStandbysPlace()
    {
        var target = await TestDatabase.CreateAsync(await servers.PostgresAsync(), "copy");
        await using var primary = await PrivatePostgres.StartAsync();
        await using var standby = await primary.StandbyAsync();
        var source = await TestDatabase.CreateAsync(primary, "shop");
        await source.RunAsync("CREATE ROLE app LOGIN REPLICATION; ALTER DATABASE shop OWNER TO app; "
            + "CREATE TABLE t (id serial PRIMARY KEY); ALTER TABLE t OWNER TO app");
        var millrace = await servers.MillraceAsync();
        await using var pipeline = new TestPipeline(millrace, "shop", source, target);
        pipeline.SourceUrl = source.Url.Replace("postgres@", "app@", StringComparison.Ordinal);

        await SetAsync("ANY 1 (*)");
        var refusal = await millrace.RunAsync(2, "replicate", pipeline.SourceUrl, target.Url);
        var fix = Regex.Match(refusal, "ALTER SYSTEM SET synchronous.*conf\\(\\)").Value
            .Replace("STANDBY, ...", "walreceiver", StringComparison.Ordinal).Split(';');
        await source.RunAsync(fix);
        await pipeline.ReplicateAsync();
        await pipeline.SendAsync(HttpMethod.Put, "connectors/plain/config", PlainProperties(primary));
        await UntilAsync("count(flush_lsn) = 1 FROM pg_stat_replication WHERE application_name ~ 'plain'");

        await standby.StopAsync();
        await SetAsync("*");
        var insert = source.RunAsync("SET synchronous_commit = remote_write; INSERT INTO t DEFAULT VALUES");
        await pipeline.UntilStatusAsync(Setting);
        await Poll.Until(async () => Regex.IsMatch(await PlainStatusAsync(), $"RESTARTING.*{Setting}"), () => Setting);
        await UntilAsync("NOT EXISTS (SELECT FROM pg_stat_replication)");
        await pipeline.CommandAsync(1, "status");
        await UntilAsync("EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query ~ 'INSERT')");
        await standby.BootAsync();
        await insert;

        await source.RunAsync(fix);
        await pipeline.UntilStatusAsync("\"is_healthy\":true");
        await pipeline.UntilEqualAsync(withDdl: false);
        await pipeline.CommandAsync(0, "status");

        await UntilAsync("count(flush_lsn) >= 2 AND count(*) = 3 FROM pg_stat_replication");
        await SetAsync("FIRST 3 (walreceiver, \"millrace plain\", \"millrace shop-source\")");
        await source.RunAsync("INSERT INTO t DEFAULT VALUES");
        Assert.DoesNotContain("RESTARTING", await PlainStatusAsync(), StringComparison.Ordinal);
        await SetAsync("FIRST 1 (\"millrace plain\", walreceiver)");
        await source.RunAsync("INSERT INTO t DEFAULT VALUES");
        await UntilAsync("NOT EXISTS (SELECT FROM pg_stat_replication WHERE application_name ~ 'plain')");
        await SetAsync("");

        // A shutdown waits until the streams have confirmed all, although the setting can no longer be read.
        await source.RunAsync("INSERT INTO t DEFAULT VALUES");
        await pipeline.UntilEqualAsync(withDdl: false);
        await primary.StopAsync();
        await primary.BootAsync();

        Task<string> PlainStatusAsync() => pipeline.SendAsync(HttpMethod.Get, "connectors/plain/status");

        Task UntilAsync(string condition) =>
            Poll.Until(() => primary.ScalarAsync<bool>("shop", $"SELECT {condition}"), () => condition);

        async Task SetAsync(string value)
        {
            await source.RunAsync($"ALTER SYSTEM SET {Setting} = '{value}'", "SELECT pg_reload_conf()");
            await UntilAsync($"current_setting('{Setting}') = '{value}'");
        }
    }

    private static Dictionary<string, string> PlainProperties(PrivatePostgres server) => new()
    {
        ["connector.class"] = "io.debezium.connector.postgresql.PostgresConnector",
        ["topic.prefix"] = "plain",
        ["database.hostname"] = "127.0.0.1",
        ["database.port"] = $"{server.Port}",
        ["database.user"] = "app",
        ["database.dbname"] = "shop",
        ["publication.autocreate.mode"] = "filtered",
    };
}
