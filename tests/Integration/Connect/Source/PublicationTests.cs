using Millrace.Connect;
using Millrace.Connect.Postgres;

namespace Millrace.Integration.Connect.Source;

/// <summary>With publication.autocreate.mode=filtered a publication becomes what the properties want.</summary>
public sealed class PublicationTests(Servers servers)
{
    private const string Default = "publish = 'insert, update, delete'";

    private const string Partitioned = "CREATE TABLE r (id int PRIMARY KEY) PARTITION BY RANGE (id); "
        + "CREATE TABLE r_1 PARTITION OF r FOR VALUES FROM (0) TO (10); CREATE TABLE a (id int PRIMARY KEY); "
        + "INSERT INTO r VALUES (1); INSERT INTO a VALUES (1); ";

    /// <summary>PostgreSQL refuses UPDATE on a table without identity in a publication that has updates.</summary>
    [Fact]
    public async Task SkippedOperationsLeaveThePublicationBeforeATableComes()
    {
        servers.Require();
        const string Name = "publish_skipped";
        var properties = await CreateAsync(Name, "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE log (line text); "
            + $"INSERT INTO log VALUES ('one'); CREATE PUBLICATION p_{Name} FOR TABLE a WITH ({Default})");
        properties["skipped.operations"] = "u,d,t";
        await using (var inserts = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await inserts.StreamingAsync();
            await servers.Postgres.SqlAsync(Name, "UPDATE log SET line = 'two'");
        }

        properties.Remove("skipped.operations");
        properties["table.include.list"] = "public.a";
        await using var all = new ConnectorUnderTest(properties, servers.Bootstrap);
        await all.StreamingAsync();
        await servers.Postgres.SqlAsync(Name, "UPDATE log SET line = 'three'; INSERT INTO a VALUES (1); "
            + "UPDATE a SET id = id");
        await all.CaughtUpAsync(servers.Postgres, Name);
        Assert.Contains(TopicReader.Read(servers.Bootstrap, [$"{Name}.public.a"]),
            r => r.Value?.Contains("\"op\":\"u\"", StringComparison.Ordinal) == true);
        Assert.Empty(all.Status.Gaps);
    }

    [Fact]
    public async Task AddedTableMayBeUpdated()
    {
        servers.Require();
        const string Name = "publish_added";
        var properties = await CreateAsync(Name, "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE log (line text); "
            + $"INSERT INTO log VALUES ('one'); CREATE PUBLICATION p_{Name} FOR TABLE a WITH ({Default})");
        properties["skipped.operations"] = "u,d,t";
        properties["table.include.list"] = "public.a";
        properties["gap.check.interval.ms"] = "100";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();
        Assert.Null(await connector.AskAsync("add-table", "public.log"));
        await servers.Postgres.SqlAsync(Name, "UPDATE log SET line = 'two'");
        await connector.CaughtUpAsync(servers.Postgres, Name);
    }

    /// <summary>A hidden column would be seen in the topic.</summary>
    [Fact]
    public async Task ColumnListsAndRowFiltersStay()
    {
        servers.Require();
        const string Name = "publish_lists";
        const string Tables = $"SELECT string_agg(concat(tablename, attnames, rowfilter), ' ' ORDER BY tablename) "
            + $"FROM pg_publication_tables WHERE pubname = 'p_{Name}'";
        var properties = await CreateAsync(Name, "CREATE TABLE a (id int PRIMARY KEY, hidden text); "
            + "CREATE TABLE b (id int PRIMARY KEY); CREATE TABLE c (id int PRIMARY KEY); "
            + "CREATE TABLE d (id int PRIMARY KEY); "
            + $"CREATE PUBLICATION p_{Name} FOR TABLE a (id), b WHERE (id > 5), d");
        properties["table.exclude.list"] = "public.d";
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.CaughtUpAsync(servers.Postgres, Name);
        Assert.Equal("a{id} b{id}(id > 5) c{id}", await servers.Postgres.ScalarAsync<string>(Name, Tables));

        await servers.Postgres.SqlAsync(Name, $"ALTER PUBLICATION p_{Name} DROP TABLE a, b");
        properties["gap.policy"] = "resync";
        await using var second = new ConnectorUnderTest(properties, servers.Bootstrap);
        await second.StreamingAsync();
        Assert.Equal("a{id} b{id}(id > 5) c{id}", await servers.Postgres.ScalarAsync<string>(Name, Tables));
    }

    [Fact]
    public async Task APublicationOfAllTablesMayHaveOtherReaders()
    {
        servers.Require();
        const string Name = "publish_all";
        var properties = await CreateAsync(Name, "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE log (line text); "
            + $"CREATE PUBLICATION p_{Name} FOR ALL TABLES");
        properties["skipped.operations"] = "u,d,t";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();
        Assert.True(await servers.Postgres.ScalarAsync<bool>(
            Name, $"SELECT pubupdate AND pubdelete FROM pg_publication WHERE pubname = 'p_{Name}'"));
    }

    /// <summary>PostgreSQL would refuse every UPDATE.</summary>
    [Fact]
    public async Task NoColumnListComesBackToATableWithFullIdentity()
    {
        servers.Require();
        const string Name = "publish_full";
        var properties = await CreateAsync(Name, "CREATE TABLE a (id int PRIMARY KEY, hidden text); "
            + $"INSERT INTO a VALUES (1); CREATE PUBLICATION p_{Name} FOR TABLE a (id)");
        properties["gap.policy"] = "resync";
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.StreamingAsync();
        await servers.Postgres.SqlAsync(
            Name, $"ALTER PUBLICATION p_{Name} DROP TABLE a; ALTER TABLE a REPLICA IDENTITY FULL");
        await using var second = new ConnectorUnderTest(properties, servers.Bootstrap);
        var refused = await Assert.ThrowsAsync<ConnectorException>(() => second.EndAsync());
        Assert.Contains("column list", refused.Message, StringComparison.Ordinal);
        await servers.Postgres.SqlAsync(Name, "UPDATE a SET hidden = 'x'");
    }

    /// <summary>The identity of the root is not that of its partitions, which PostgreSQL asks for.</summary>
    [Fact]
    public async Task PartitionsWithoutIdentityAreToldBeforeAnUpdateFails()
    {
        servers.Require();
        const string Name = "publish_leaves";
        var properties = await CreateAsync(Name, "CREATE TABLE r (id int) PARTITION BY RANGE (id); "
            + "CREATE TABLE r_1 PARTITION OF r FOR VALUES FROM (0) TO (10); ALTER TABLE r REPLICA IDENTITY FULL");
        properties["publish.via.partition.root"] = "true";
        var found = await new PostgresPlugin().PreflightAsync(
            PostgresConfig.Of(properties), servers.Bootstrap, TestContext.Current.CancellationToken);
        var refused = Assert.Single(found, f => f.Name == "replica_identity");
        Assert.Contains("r_1", refused.Problem, StringComparison.Ordinal);
    }

    /// <summary>The publication is there again, and no resync helps: it must not be tried for ever.</summary>
    [Fact]
    public async Task WhatWasNotThereWhenSomethingChangedEndsTheConnector()
    {
        servers.Require();
        const string Name = "publish_renamed";
        var properties = await CreateAsync(Name, "CREATE TABLE a (id int PRIMARY KEY)");
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.StreamingAsync();
        await servers.Postgres.SqlAsync(Name, $"ALTER PUBLICATION p_{Name} RENAME TO other");
        await servers.Postgres.SqlAsync(Name, "INSERT INTO a VALUES (1)");
        await servers.Postgres.SqlAsync(Name, $"ALTER PUBLICATION other RENAME TO p_{Name}");
        properties["gap.policy"] = "resync";
        await using var second = new ConnectorUnderTest(properties, servers.Bootstrap);
        var ended = await Assert.ThrowsAsync<ConnectorException>(() => second.EndAsync());
        Assert.Contains("did not exist", ended.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ChangesOfPartitionsComeAsThePropertySays()
    {
        servers.Require();
        const string Name = "publish_root";
        var properties = await CreateAsync(Name, "CREATE TABLE r (id int PRIMARY KEY) PARTITION BY RANGE (id); "
            + "CREATE TABLE r_1 PARTITION OF r FOR VALUES FROM (0) TO (10); "
            + $"CREATE PUBLICATION p_{Name} FOR TABLE r");
        properties["publish.via.partition.root"] = "true";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();
        await servers.Postgres.SqlAsync(Name, "INSERT INTO r VALUES (1)");
        await connector.CaughtUpAsync(servers.Postgres, Name);
        Assert.Single(TopicReader.Read(servers.Bootstrap, [$"{Name}.public.r"]));
    }

    [Fact]
    public async Task RowsAreReadIntoTheTopicsThatPartitionsHaveFromNowOn()
    {
        servers.Require();
        const string Name = "publish_turned";
        var properties = await CreateAsync(Name, "CREATE TABLE r (id int PRIMARY KEY) PARTITION BY RANGE (id); "
            + "CREATE TABLE r_1 PARTITION OF r FOR VALUES FROM (0) TO (10)");
        properties.Remove("publication.autocreate.mode"); // The connector has created it, and is its only reader.
        foreach (var (rows, viaRoot, table) in new[] { (1, "false", "r_1"), (2, "true", "r"), (3, "false", "r_1") })
        {
            properties["publish.via.partition.root"] = viaRoot;
            await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
            await connector.StreamingAsync();
            await servers.Postgres.SqlAsync(Name, $"INSERT INTO r VALUES ({rows})");
            await connector.CaughtUpAsync(servers.Postgres, Name);
            Assert.Equal(rows, KeysIn($"{Name}.public.{table}").Count());
        }
    }

    /// <summary>What was missing until then is told when the publication is cured.</summary>
    [Fact]
    public async Task WhatThePublicationOfAnotherLacksIsTold()
    {
        servers.Require();
        const string Name = "publish_lacks";
        var properties = await CreateAsync(Name, "CREATE TABLE a (id int PRIMARY KEY); "
            + $"CREATE PUBLICATION p_{Name} FOR TABLE a WITH (publish = 'insert')");
        properties["publication.autocreate.mode"] = "disabled";
        properties["gap.check.interval.ms"] = "100";
        var found = Assert.Single(
            await new PostgresPlugin().PreflightAsync(
                PostgresConfig.Of(properties), servers.Bootstrap, TestContext.Current.CancellationToken),
            f => f.Name == "publication_lacks_operations");
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.LoggedAsync(found.Problem);
        await connector.CaughtUpAsync(servers.Postgres, Name);
        await servers.Postgres.SqlAsync(Name, found.Cure.Split(" or ")[0]);
        await Assert.ThrowsAsync<ConnectorException>(() => connector.EndAsync());
        Assert.Equal("operations_added", Assert.Single(connector.Status.Gaps).Key);
    }

    [Theory]
    [InlineData("table_replaced", "a", "DROP TABLE a; CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (2)")]
    [InlineData("table_readded", "r_1",
        "ALTER PUBLICATION p DROP TABLE r; UPDATE r SET id = 2; ALTER PUBLICATION p ADD TABLE r")]
    [InlineData("table_removed", "b", "ALTER TABLE a RENAME TO b; ALTER PUBLICATION p DROP TABLE b; UPDATE b SET id=2")]
    public async Task WhatWasNotPublishedIsNamedAndReadAgain(string gap, string table, string meanwhile)
    {
        servers.Require();
        var name = $"publish_{gap}";
        var properties = await CreateAsync(name, $"{Partitioned}CREATE PUBLICATION p FOR TABLE a, r WITH ({Default})");
        (properties["publication.name"], properties["gap.policy"]) = ("p", "resync");
        properties["table.exclude.list"] = "public.r";
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
            await first.CaughtUpAsync(servers.Postgres, name);
        foreach (var statement in meanwhile.Split(';'))
            await servers.Postgres.SqlAsync(name, statement);

        await using var second = new ConnectorUnderTest(properties, servers.Bootstrap);
        await second.CaughtUpAsync(servers.Postgres, name);

        Assert.Equal(gap, Assert.Single(second.Status.Gaps).Key);
        Assert.Contains("{\"id\":2}", Assert.Single(KeysIn($"{name}.public.{table}")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ANewPartitionIsToldWithItsCure()
    {
        servers.Require();
        const string Name = "publish_new";
        var properties = await CreateAsync(Name, $"{Partitioned}CREATE PUBLICATION p_{Name} FOR TABLE a, r_1");
        properties["publication.autocreate.mode"] = "disabled";
        properties["gap.check.interval.ms"] = "100";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.CaughtUpAsync(servers.Postgres, Name);

        await servers.Postgres.SqlAsync(
            Name, "CREATE TABLE r_2 PARTITION OF r FOR VALUES FROM (10) TO (20); UPDATE r SET id = 12");
        await connector.LoggedAsync("ADD TABLE ONLY \"public\".\"r_2\"");
        Assert.Null(await connector.AskAsync("add-table", "public.r_2"));
        await connector.CaughtUpAsync(servers.Postgres, Name);

        Assert.Equal(new("table_new", 1), Assert.Single(connector.Status.Gaps));
        Assert.Empty(KeysIn($"{Name}.public.r_1"));
        Assert.Single(KeysIn($"{Name}.public.r_2"));
    }

    [Fact]
    public async Task ATableThatIsNotPublishedIsFoundBesideRoots()
    {
        servers.Require();
        const string Name = "publish_beside";
        var properties = await CreateAsync(
            Name, $"{Partitioned}CREATE PUBLICATION p_{Name} FOR TABLE r WITH (publish_via_partition_root)");
        (properties["publication.autocreate.mode"], properties["publish.via.partition.root"]) = ("disabled", "true");

        var found = await new PostgresPlugin().PreflightAsync(
            PostgresConfig.Of(properties), servers.Bootstrap, TestContext.Current.CancellationToken);

        Assert.Contains(found, f => f.Problem == $"publication p_{Name} does not contain public.a");
    }

    private IEnumerable<string?> KeysIn(string topic) => TopicReader.Read(servers.Bootstrap, [topic])
        .GroupBy(r => r.Key).Where(key => key.Last().Value is not null).Select(key => key.Key);

    private async Task<Dictionary<string, string>> CreateAsync(string database, string sql)
    {
        await servers.Postgres.CreateDatabaseAsync(database);
        await servers.Postgres.SqlAsync(database, sql);
        var properties = ConnectorUnderTest.Properties(servers.Postgres, database, $"s_{database}");
        properties["publication.name"] = $"p_{database}";
        properties["publication.autocreate.mode"] = "filtered";
        properties["value.converter.schemas.enable"] = "false";
        return properties;
    }
}
