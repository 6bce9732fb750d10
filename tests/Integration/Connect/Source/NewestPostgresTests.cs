using Millrace.Integration.Connect.Golden;

namespace Millrace.Integration.Connect.Source;

/// <summary>
/// A short form of the tests of connectors on PostgreSQL 18. To run others on a server of your choice, name the
/// directory of its <c>initdb</c> in MILLRACE_POSTGRES.
/// </summary>
public sealed class NewestPostgresTests
{
    [Fact]
    public async Task SnapshotStreamAndGapsAreAsBefore()
    {
        await using var servers = new Servers { Binaries = PrivatePostgres.Newest() };
        await servers.InitializeAsync();
        var golden = new GoldenTests(servers);
        foreach (var name in new[]
        {
            "dml-full", "generated-columns", "partition-root", "types-array", "types-numeric-precise",
            "types-temporal-adaptive",
        })
            await golden.WritesWhatDebeziumWrites(name);
        await new RecordKeyTests(servers).AGeneratedKeyIsWholeAsync();
        await new GapTests(servers).GapWhileStoppedIsNamedAndClosed(
            "slot_dropped", "SELECT pg_drop_replication_slot('{slot}')");
        await new CrashTests(servers).KillOfPostgresLosesNothing();
    }

    /// <summary>slot.stream.params reaches pgoutput: what came to the server from elsewhere is left out.</summary>
    [Fact]
    public async Task StreamParametersCount()
    {
        await using var servers = new Servers { Binaries = PrivatePostgres.Newest() };
        await servers.InitializeAsync();
        await using var postgres = await PrivatePostgres.StartAsync(binaries: servers.Binaries);
        await postgres.SqlAsync("postgres",
            "CREATE TABLE a (id int PRIMARY KEY); SELECT pg_replication_origin_create('elsewhere')");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "params");
        properties["slot.stream.params"] = "origin=none";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();
        await postgres.SqlAsync("postgres",
            "SELECT pg_replication_origin_session_setup('elsewhere'); INSERT INTO a VALUES (1)");
        await postgres.SqlAsync("postgres", "INSERT INTO a VALUES (2)");
        await connector.CaughtUpAsync(postgres, "postgres");
        var only = Assert.Single(TopicReader.Read(servers.Bootstrap, ["postgres.public.a"]));
        Assert.Contains("\"id\":2", only.Value, StringComparison.Ordinal);
    }
}
