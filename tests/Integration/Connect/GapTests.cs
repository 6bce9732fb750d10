using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Runtime;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Connect;

/// <summary>
/// Changes that the connector can't get any more are told by the name of what happened, and with gap.policy=resync the
/// topic has every row of the table again.
/// </summary>
public sealed class GapTests(Servers servers)
{
    private const string Unwrap = "u.type=ExtractNewRecordState ";
    private const string Route = "r.type=RegexRouter r.regex=(.*).public.(.) r.replacement=$1.";

    [Theory]
    [InlineData("slot_dropped", "SELECT pg_drop_replication_slot('{slot}')")]
    [InlineData("slot_recreated", "SELECT pg_drop_replication_slot('{slot}'); "
        + "SELECT pg_create_logical_replication_slot('{slot}', 'pgoutput')")]
    [InlineData("slot_advanced", "SELECT pg_replication_slot_advance('{slot}', pg_current_wal_lsn())")]
    [InlineData("publication_dropped", "DROP PUBLICATION {publication}")]
    [InlineData("publication_recreated", "DROP PUBLICATION {publication}; INSERT INTO a VALUES (5); "
        + "CREATE PUBLICATION {publication} FOR TABLE a, b")]
    [InlineData("table_removed", "ALTER PUBLICATION {publication} DROP TABLE a")]
    [InlineData("table_readded", "ALTER PUBLICATION {publication} DROP TABLE a; "
        + "ALTER PUBLICATION {publication} ADD TABLE a")]
    [InlineData("row_filter_changed", "ALTER PUBLICATION {publication} SET TABLE a WHERE (id > 5), b")]
    [InlineData("operations_removed", "ALTER PUBLICATION {publication} SET (publish = 'insert')")]
    public async Task GapWhileStoppedIsNamedAndClosed(string name, string cause)
    {
        servers.Require();
        var database = $"gap_{name}";
        var properties = await CreateAsync(database);
        if (name == "row_filter_changed")
            properties["publication.autocreate.mode"] = "filtered"; // Otherwise the new filter stays.
        await servers.Postgres.SqlAsync(database, "INSERT INTO a VALUES (0)");
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.CaughtUpAsync(servers.Postgres, database);
        await servers.Postgres.SqlAsync(database, "INSERT INTO a VALUES (1); DELETE FROM a WHERE id = 0");
        foreach (var statement in Filled(cause, database).Split("; "))
            await servers.Postgres.SqlAsync(database, statement);
        await using (var failed = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            var error = await Assert.ThrowsAsync<ConnectorException>(() => failed.EndAsync());
            Assert.StartsWith($"{failed.Status.Gaps.First().Key}: ", error.Problem, StringComparison.Ordinal);
            Assert.Equal(ConnectorState.Failed, failed.Status.State);
            // Newer servers keep less of their log when a slot is advanced: it then looks as if made anew.
            Assert.Contains(Assert.Single(failed.Status.Gaps).Key,
                name == "slot_advanced" ? [name, "slot_recreated"] : new[] { name });
        }

        properties["gap.policy"] = "resync";
        await using var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.CaughtUpAsync(servers.Postgres, database);
        var records = TopicReader.Read(servers.Bootstrap, [$"{database}.public.a"]);
        Assert.Contains(records, r => r.Value?.Contains("\"after\":{\"id\":1}", StringComparison.Ordinal) == true);
        Assert.Null(records.Last(r => r.Key!.Contains("{\"id\":0}", StringComparison.Ordinal)).Value);
        await servers.Postgres.SqlAsync(database, "INSERT INTO a VALUES (3), (12); UPDATE a SET id = id WHERE id = 3; "
            + "DELETE FROM a WHERE id = 12");
        await again.CaughtUpAsync(servers.Postgres, database);
        records = TopicReader.Read(servers.Bootstrap, [$"{database}.public.a"]);
        Assert.Contains(records, r => r.Value?.Contains("\"after\":{\"id\":12}", StringComparison.Ordinal) == true);
        Assert.Null(records.Last(r => r.Key!.Contains("{\"id\":12}", StringComparison.Ordinal)).Value);
        Assert.Contains("\"op\":\"u\"", records.Last(
            r => r.Key!.Contains("{\"id\":3}", StringComparison.Ordinal)).Value, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ASnapshotWhenNeededRemovesDeletedRows()
    {
        servers.Require();
        const string Database = "gap_when_needed";
        var properties = await CreateAsync(Database);
        properties["snapshot.mode"] = "when_needed";
        properties["key.converter.schemas.enable"] = "false";
        await servers.Postgres.SqlAsync(Database, "INSERT INTO a VALUES (0), (1)");
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.CaughtUpAsync(servers.Postgres, Database);
        await servers.Postgres.SqlAsync(Database, $"ALTER PUBLICATION p_{Database} DROP TABLE a");
        await servers.Postgres.SqlAsync(Database, "DELETE FROM a WHERE id = 0");

        await using var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.CaughtUpAsync(servers.Postgres, Database);

        var tombstone = Assert.Single(
            TopicReader.Read(servers.Bootstrap, [$"{Database}.public.a"]), record => record.Value is null);
        Assert.Equal("""{"id":0}""", tombstone.Key);
    }

    /// <summary>Row 0 is deleted unseen. No other key may get a tombstone, least of all one of another table.</summary>
    [Theory]
    [InlineData("unwrapped", Unwrap + Route + "$2 k.type=ReplaceField$Key k.renames=id:k", "{\"k\":0}", null)]
    [InlineData("merged", Route + "a p.type=PartitionRouting p.partition.payload.fields=source.table "
        + "p.partition.topic.num=3", "{\"id\":0}", null)]
    [InlineData("mixed", Unwrap + Route + "a", null, "do not identify their connector and table")]
    [InlineData("kept", Unwrap + "u.delete.tombstone.handling.mode=drop " + Route + "$2", null, "transforms.u")]
    public async Task TransformedRowsAreDeletedOrItIsSaid(string name, string transforms, string? deleted, string? why)
    {
        servers.Require();
        var database = $"gap_{name}";
        var properties = await CreateAsync(database);
        properties["gap.policy"] = "resync";
        properties["key.converter.schemas.enable"] = "false";
        properties["topic.creation.default.partitions"] = "3";
        properties["transforms"] = string.Join(',', transforms.Split(' ').Select(t => t[0]).Distinct());
        foreach (var option in transforms.Split(' ').Select(t => t.Split('=')))
            properties[$"transforms.{option[0]}"] = option[1];
        await servers.Postgres.SqlAsync(database, "INSERT INTO a VALUES (0), (1); INSERT INTO b VALUES (7)");
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.StreamingAsync();
        await servers.Postgres.SqlAsync(database, $"ALTER PUBLICATION p_{database} DROP TABLE a");
        await servers.Postgres.SqlAsync(database, "DELETE FROM a WHERE id = 0");
        await using var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.LoggedAsync("incremental snapshot of public.a: SUCCEEDED");
        await again.CaughtUpAsync(servers.Postgres, database);

        var records = TopicReader.Read(servers.Bootstrap, [$"{database}.a"]);
        Assert.Equal(deleted, records.SingleOrDefault(r => r.Value is null)?.Key);
        Assert.All(records.GroupBy(r => r.Key), key => Assert.Single(key.DistinctBy(r => r.Partition)));
        Assert.Equal(why is not null, again.Status.Gaps.ContainsKey("deletes_missed"));
        Assert.Equal(why is not null, again.Status.Findings.Any(f => f is { IsWrong: true, Name: "deletes_missed" }));
        if (why is not null)
            Assert.Contains(again.Log, line => line.Contains(why, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("stopped", "stop-snapshot")]
    [InlineData("named", "stop-snapshot", "public.a")]
    [InlineData("replaced", "execute-snapshot", "public.a")]
    public async Task ResyncOutlivesSignals(string name, string signal, params string[] tables)
    {
        servers.Require();
        await using var connector = await PausedResyncAsync(await CreateAsync($"gap_{name}"));
        var refusal = await connector.AskAsync(signal, tables);
        Assert.Equal(["0", "1", "0 deleted"], (await ResumedAsync(connector, $"gap_{name}")).Take(3));
        Assert.Equal(signal == "stop-snapshot", refusal is not null);
    }

    [Fact]
    public async Task ResyncDeletesNothingWhereDeletesAreSkipped()
    {
        servers.Require();
        var properties = await CreateAsync("gap_skipped");
        properties["skipped.operations"] = "d";
        await using var connector = await PausedResyncAsync(properties);
        Assert.Equal(["0", "1"], await ResumedAsync(connector, "gap_skipped"));
    }

    /// <summary>A router sends both tables to one topic.</summary>
    [Fact]
    public async Task ResyncLeavesTheRowsOfAnotherTableInItsTopic()
    {
        servers.Require();
        const string Name = "gap_shared";
        var properties = await CreateAsync(Name);
        properties["gap.policy"] = "resync";
        properties["key.converter.schemas.enable"] = "false";
        (properties["transforms"], properties["transforms.r.type"]) = ("r", "RegexRouter");
        (properties["transforms.r.regex"], properties["transforms.r.replacement"]) = (@"(.*)\.public\..*", "$1.all");
        await servers.Postgres.SqlAsync(Name, "INSERT INTO a VALUES (0); INSERT INTO b VALUES (7); "
            + "ALTER TABLE a RENAME TO ä; ALTER TABLE b RENAME TO ö");
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.StreamingAsync();
        await servers.Postgres.SqlAsync(Name, $"ALTER PUBLICATION p_{Name} DROP TABLE ä");
        await servers.Postgres.SqlAsync(Name, "DELETE FROM ä");
        await using var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.LoggedAsync("incremental snapshot of public.ä: SUCCEEDED");
        await again.CaughtUpAsync(servers.Postgres, Name);
        Assert.Equal(["""{"id":0}"""],
            TopicReader.Read(servers.Bootstrap, [$"{Name}.all"]).Where(r => r.Value is null).Select(r => r.Key));
    }

    [Fact]
    public async Task ResyncThatMayNotReadFailsAndGoesOnLater()
    {
        servers.Require();
        const string Name = "gap_denied";
        var properties = await CreateAsync(Name);
        await servers.Postgres.SqlAsync(Name, $"CREATE ROLE {Name} LOGIN REPLICATION SUPERUSER");
        properties["database.user"] = Name;
        await using (var denied = await PausedResyncAsync(properties))
        {
            await servers.Postgres.SqlAsync(Name, $"ALTER ROLE {Name} NOSUPERUSER");
            denied.Send("resume-snapshot");
            var error = await Assert.ThrowsAsync<ConnectorException>(
                () => denied.LoggedAsync("incremental snapshot of public.a:"));
            Assert.Contains("may not read public.a", error.Problem, StringComparison.Ordinal);
        }
        await servers.Postgres.SqlAsync(Name, $"ALTER ROLE {Name} SUPERUSER");
        await using var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.StreamingAsync();
        Assert.Equal(["0", "1", "0 deleted"], await ResumedAsync(again, Name));
    }

    [Fact]
    public async Task GapWhileStreamingIsFound()
    {
        servers.Require();
        var properties = await CreateAsync("gap_live");
        properties["gap.check.interval.ms"] = "100";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.CaughtUpAsync(servers.Postgres, "gap_live");
        await servers.Postgres.SqlAsync("gap_live", "ALTER PUBLICATION p_gap_live DROP TABLE a");
        var error = await Assert.ThrowsAsync<ConnectorException>(() => connector.EndAsync());
        Assert.Contains("public.a was removed from publication p_gap_live", error.Problem, StringComparison.Ordinal);
    }

    /// <summary>The publication is looked at before the connector itself changes it.</summary>
    [Fact]
    public async Task GapIsFoundBeforeATableIsAdded()
    {
        servers.Require();
        var properties = await CreateAsync("gap_added");
        properties["table.include.list"] = "public.a";
        properties["gap.check.interval.ms"] = "3600000";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.CaughtUpAsync(servers.Postgres, "gap_added");
        await servers.Postgres.SqlAsync("gap_added", "ALTER PUBLICATION p_gap_added SET TABLE a WHERE (id > 5)");
        connector.Send("add-table", "public.b");
        await Assert.ThrowsAsync<ConnectorException>(() => connector.EndAsync());
        Assert.Equal("row_filter_changed", Assert.Single(connector.Status.Gaps).Key);
    }

    /// <summary>Up to version 17 the server ends the stream with an error.</summary>
    [Fact]
    public async Task PublicationThatIsDroppedUnderTheStreamIsMadeAgain()
    {
        servers.Require();
        var properties = await CreateAsync("gap_under");
        properties["gap.policy"] = "resync";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.CaughtUpAsync(servers.Postgres, "gap_under");
        await servers.Postgres.SqlAsync("gap_under", "DROP PUBLICATION p_gap_under");
        await servers.Postgres.SqlAsync("gap_under", "INSERT INTO a VALUES (1)");
        await connector.LoggedAsync("publication p_gap_under no longer exists");
        await connector.CaughtUpAsync(servers.Postgres, "gap_under");
        Assert.Contains(TopicReader.Read(servers.Bootstrap, ["gap_under.public.a"]),
            r => r.Value?.Contains("\"after\":{\"id\":1}", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task InvalidatedSlotIsNamed()
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync("max_slot_wal_keep_size=1MB");
        await postgres.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY)");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "invalidated");
        properties["name"] = properties["topic.prefix"] = "invalidated";
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.CaughtUpAsync(postgres, "postgres");
        for (var segment = 0; segment < 3; segment++)
            await postgres.SqlAsync("postgres", "SELECT pg_switch_wal() FROM pg_logical_emit_message(true, 'x', 'y')");
        await postgres.SqlAsync("postgres", "CHECKPOINT");
        await using var failed = new ConnectorUnderTest(properties, servers.Bootstrap);
        await Assert.ThrowsAsync<ConnectorException>(() => failed.EndAsync());
        Assert.Equal("slot_invalidated", Assert.Single(failed.Status.Gaps).Key);
    }

    [Fact]
    public async Task IdleTimeoutIsAHintAndTheCauseOfItsGap()
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync("", PrivatePostgres.Newest());
        await postgres.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY)");
        await SetTimeoutAsync("1h");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "idle");
        properties["name"] = properties["topic.prefix"] = "idle";
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await first.CaughtUpAsync(postgres, "postgres");
            var hint = Assert.Single(first.Status.Findings, it => it.Name == "slot_idle_timeout");
            Assert.Contains("is 1h", hint.Problem, StringComparison.Ordinal);
        }

        await SetTimeoutAsync("1s");
        await Poll.Until(async () =>
        {
            await postgres.SqlAsync("postgres", "CHECKPOINT");
            return await postgres.ScalarAsync<bool>(
                "postgres", "SELECT invalidation_reason IS NOT NULL FROM pg_replication_slots");
        }, () => "the slot stays valid");
        await using var failed = new ConnectorUnderTest(properties, servers.Bootstrap);
        var stop = await Assert.ThrowsAsync<ConnectorException>(() => failed.EndAsync());
        Assert.Contains("idle_replication_slot_timeout", stop.Message, StringComparison.Ordinal);

        async Task SetTimeoutAsync(string timeout)
        {
            await postgres.SqlAsync("postgres", $"ALTER SYSTEM SET idle_replication_slot_timeout = '{timeout}'");
            await postgres.SqlAsync("postgres", "SELECT pg_reload_conf()");
            await Poll.Until(async () =>
                await postgres.ScalarAsync<string>("postgres", "SHOW idle_replication_slot_timeout") == timeout,
                () => "the setting is not loaded");
        }
    }

    /// <summary>The slot is replaced in two lives of the connector: the second still knows what is missing, and which
    /// table was added by a signal.</summary>
    [Fact]
    public async Task InterruptedResyncGoesOn()
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync();
        await postgres.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (0), (1); "
            + "CREATE TABLE b (id int PRIMARY KEY)");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "interrupted");
        properties["name"] = properties["topic.prefix"] = "interrupted";
        properties["table.include.list"] = "public.a";
        properties["value.converter.schemas.enable"] = "false";
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await first.StreamingAsync();
            first.Send("add-table", "public.b");
            await first.LoggedAsync("incremental snapshot of public.b: SUCCEEDED");
            await first.CaughtUpAsync(postgres, "postgres");
        }
        await postgres.SqlAsync("postgres", "DELETE FROM a WHERE id = 0");
        await postgres.SqlAsync("postgres", "SELECT pg_drop_replication_slot('interrupted')");
        properties["gap.policy"] = "resync";
        await using (var writer = new NpgsqlConnection(postgres.ConnectionString()))
        {
            await writer.OpenAsync(TestContext.Current.CancellationToken);
            await using var command = new NpgsqlCommand("BEGIN; SELECT pg_current_xact_id()", writer);
            await command.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
            await using var interrupted = new ConnectorUnderTest(properties, servers.Bootstrap);
            await interrupted.LoggedAsync("slot creation is waiting");
        }
        await using var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.CaughtUpAsync(postgres, "postgres");
        await postgres.SqlAsync("postgres", "INSERT INTO b VALUES (7)");
        await again.CaughtUpAsync(postgres, "postgres");
        Assert.Null(TopicReader.Read(servers.Bootstrap, ["interrupted.public.a"])
            .Last(r => r.Key!.Contains("{\"id\":0}", StringComparison.Ordinal)).Value);
        Assert.Contains(TopicReader.Read(servers.Bootstrap, ["interrupted.public.b"]),
            r => r.Value?.Contains("\"after\":{\"id\":7}", StringComparison.Ordinal) == true);
    }

    private async Task<Dictionary<string, string>> CreateAsync(string database)
    {
        await servers.Postgres.CreateDatabaseAsync(database);
        await servers.Postgres.SqlAsync(database, "CREATE TABLE a (id int PRIMARY KEY); "
            + "CREATE TABLE b (id int PRIMARY KEY)");
        var properties = ConnectorUnderTest.Properties(servers.Postgres, database, $"s_{database}");
        properties["publication.name"] = $"p_{database}";
        properties["value.converter.schemas.enable"] = "false";
        return properties;
    }

    /// <summary>A connector that has missed how row 0 of table a became row 1, and has yet to read it.</summary>
    private async Task<ConnectorUnderTest> PausedResyncAsync(Dictionary<string, string> properties)
    {
        var database = properties["database.dbname"];
        properties["gap.policy"] = "resync";
        properties["key.converter.schemas.enable"] = "false";
        await servers.Postgres.SqlAsync(database, "INSERT INTO a VALUES (0)");
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await first.StreamingAsync();
            Assert.Null(await first.AskAsync("pause-snapshot"));
        }
        await servers.Postgres.SqlAsync(database, $"ALTER PUBLICATION p_{database} DROP TABLE a");
        await servers.Postgres.SqlAsync(database, "UPDATE a SET id = 1");
        var again = new ConnectorUnderTest(properties, servers.Bootstrap);
        await again.StreamingAsync();
        return again;
    }

    /// <summary>The ids in the topic of table a when all is read.</summary>
    private async Task<List<string>> ResumedAsync(ConnectorUnderTest connector, string database)
    {
        Assert.Null(await connector.AskAsync("resume-snapshot"));
        await connector.CaughtUpAsync(servers.Postgres, database);
        return TopicReader.Read(servers.Bootstrap, [$"{database}.public.a"])
            .ConvertAll(r => $"{JsonNode.Parse(r.Key!)!["id"]}{(r.Value is null ? " deleted" : "")}");
    }

    private static string Filled(string sql, string database) => sql
        .Replace("{slot}", $"s_{database}", StringComparison.Ordinal)
        .Replace("{publication}", $"p_{database}", StringComparison.Ordinal);
}
