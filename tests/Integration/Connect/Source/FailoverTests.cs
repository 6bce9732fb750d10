using Millrace.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Connect.Source;

/// <summary>
/// The primary dies and its standby takes over, with a slot that the standby has a copy of (PostgreSQL 17 and later).
/// </summary>
public sealed class FailoverTests(Servers servers)
{
    private const string Name = "failover";

    [Fact]
    public async Task ConnectorGoesOnAtThePromotedStandby()
    {
        servers.Require();
        await using var primary = await PrivatePostgres.StartAsync(
            $"{Workload.Settings} synchronized_standby_slots=standby", PrivatePostgres.Newest());
        await using var standby = await primary.StandbyAsync();
        await primary.SqlAsync("postgres", Workload.Table);
        var properties = Properties(primary, Name);
        await using (var before = new ConnectorUnderTest(properties, servers.Bootstrap, flushOnStop: false))
        {
            await before.StreamingAsync();
            await SyncedAsync(primary, standby, Name);
            await using var workload = new Workload(primary);
            await before.UntilAsync(() => before.Status.ChangesCaptured > 1000);
            await SyncedAsync(primary, standby, Name);
            await before.UntilAsync(() => before.Status.ChangesCaptured > 2000);
            await primary.KillAsync();
        }

        properties["database.port"] = $"{standby.Port}";
        await using var after = new ConnectorUnderTest(properties, servers.Bootstrap);
        await after.LoggedAsync("this server is a standby");
        await standby.SqlAsync("postgres", "SELECT pg_promote()");
        await using var more = new Workload(standby);
        await more.Bear(100);
        await more.Finish();
        await after.CaughtUpAsync(standby, "postgres");
        await more.AssertTopicIsTable(servers.Bootstrap, Name);
    }

    [Fact]
    public async Task StandbyThatWasBehindIsAGap()
    {
        servers.Require();
        const string Behind = "failover_behind";
        await using var primary = await PrivatePostgres.StartAsync(binaries: PrivatePostgres.Newest());
        await using var standby = await primary.StandbyAsync();
        await primary.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY)");
        var properties = Properties(primary, Behind);
        await using (var before = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await before.CaughtUpAsync(primary, "postgres");
            await SyncedAsync(primary, standby, Behind);
            await standby.KillAsync();
            await primary.SqlAsync("postgres", "INSERT INTO a VALUES (1)");
            await before.CaughtUpAsync(primary, "postgres");
        }
        await primary.KillAsync();
        await standby.BootAsync();
        await standby.SqlAsync("postgres", "SELECT pg_promote()");
        properties["database.port"] = $"{standby.Port}";
        await using (var failed = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await Assert.ThrowsAsync<ConnectorException>(() => failed.EndAsync());
            Assert.Contains(Assert.Single(failed.Status.Gaps).Key, new[] { "server_behind", "timeline_changed" });
        }
        properties["gap.policy"] = "resync";
        await using var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.CaughtUpAsync(standby, "postgres");
        Assert.Null(TopicReader.Read(servers.Bootstrap, [$"{Behind}.public.a"])[^1].Value);
    }

    /// <summary>Waits until the standby has a copy of the slot that outlives the primary.</summary>
    private static Task SyncedAsync(PrivatePostgres primary, PrivatePostgres standby, string slot) => Poll.Until(
        async () =>
    {
        await primary.SqlAsync("postgres", "SELECT pg_log_standby_snapshot()");
        await standby.SqlAsync("postgres", "SELECT pg_sync_replication_slots()");
        return await standby.ScalarAsync<bool>("postgres", "SELECT coalesce(bool_or(synced AND NOT temporary), false) "
            + $"FROM pg_replication_slots WHERE slot_name = '{slot}'");
    }, () => $"{slot} is not copied");

    private static Dictionary<string, string> Properties(PrivatePostgres postgres, string name)
    {
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", name);
        properties["name"] = properties["topic.prefix"] = name;
        properties["offset.storage.topic"] = $"offsets-{name}";
        properties["slot.failover"] = "true";
        properties["provide.transaction.metadata"] = "true";
        properties["message.prefix.exclude.list"] = "caught-up";
        properties["key.converter.schemas.enable"] = properties["value.converter.schemas.enable"] = "false";
        return properties;
    }
}
