using Millrace.Connect;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Shared;

namespace Millrace.Integration.Connect.Source;

/// <summary>What the stream must not hide, invent, or fall silent over.</summary>
public sealed class StreamTests(Servers servers)
{
    [Fact]
    public async Task AMessageThatALargeTransactionTookBackIsNotPublished()
    {
        const string Name = "stream_message";
        const string Rows = "INSERT INTO t SELECT generate_series(1, 5000)";
        var properties = await CreateAsync(
            Name, $"CREATE TABLE t (id int PRIMARY KEY); ALTER DATABASE {Name} SET logical_decoding_work_mem = '64kB'");
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();

        await servers.Postgres.SqlAsync(Name, "BEGIN; INSERT INTO t VALUES (0); "
            + $"SELECT pg_logical_emit_message(true, 'kept', ''); SAVEPOINT s; {Rows}; ROLLBACK TO s; "
            + $"SELECT pg_logical_emit_message(true, 'undone', ''); {Rows}; ROLLBACK TO s; COMMIT");
        await connector.CaughtUpAsync(servers.Postgres, Name);

        var message = Assert.Single(TopicReader.Read(servers.Bootstrap, [$"{Name}.message"]));
        Assert.Contains("kept", message.Key, StringComparison.Ordinal);
        Assert.Equal(1, TopicReader.Count(servers.Bootstrap, $"{Name}.public.t"));
    }

    /// <summary>The commit stands where the message ends. The first life gets no further than the message: it waits
    /// for the catalog.</summary>
    [Theory]
    [InlineData("stream_between", "")]
    [InlineData("stream_between_kept", "public.t")]
    public async Task ADeathBetweenAMessageAndACommitCostsNeither(string name, string kept)
    {
        var properties = await CreateAsync(name, "CREATE TABLE t (id int PRIMARY KEY)");
        var rows = Directory.CreateTempSubdirectory("rows-");
        if (kept.Length > 0)
            (properties["row.state.include.list"], properties["row.state.directory"]) = (kept, rows.FullName);
        var first = new ConnectorUnderTest(properties, servers.Bootstrap, flushOnStop: false);
        await first.StreamingAsync();
        await using (await servers.Postgres.HoldAsync(name, "BEGIN; LOCK pg_attrdef"))
        await using (first)
        {
            var message = Lsn.Parse(await servers.Postgres.ScalarAsync<string>(name,
                "WITH i AS (INSERT INTO t VALUES (1) RETURNING id) "
                + "SELECT pg_logical_emit_message(false, 'before', '')::text FROM i"));
            await servers.Postgres.SqlAsync(name, "SELECT pg_logical_emit_message(false, 'behind', '')");
            await first.UntilAsync(() => Lsn.Parse(first.Status.Position) >= message);
        }

        await using (var second = new ConnectorUnderTest(properties, servers.Bootstrap))
            await second.CaughtUpAsync(servers.Postgres, name);

        rows.Delete(recursive: true);
        Assert.Equal(1, TopicReader.Count(servers.Bootstrap, $"{name}.public.t"));
        Assert.Collection(TopicReader.Read(servers.Bootstrap, [$"{name}.message"]),
            message => Assert.Contains("before", message.Key, StringComparison.Ordinal),
            message => Assert.Contains("behind", message.Key, StringComparison.Ordinal));
    }

    [Fact]
    public async Task AValueThatDoesNotFitIsToldWhereTheKeyChangesToo()
    {
        const string Name = "stream_unfit_key";
        var properties = await CreateAsync(
            Name, "CREATE TABLE t (id int PRIMARY KEY, i interval); INSERT INTO t VALUES (1)");
        await using (var failing = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await failing.StreamingAsync();
            await servers.Postgres.SqlAsync(Name, "UPDATE t SET id = 2, i = '300000 years'");
            var failure = await Assert.ThrowsAsync<ConnectorException>(() => failing.EndAsync());
            Assert.Contains("public.t", failure.Problem, StringComparison.Ordinal);
        }

        properties["event.processing.failure.handling.mode"] = "warn";
        await using var warning = new ConnectorUnderTest(properties, servers.Bootstrap);
        await warning.LoggedAsync("skipped a change of public.t");
        await warning.CaughtUpAsync(servers.Postgres, Name);
        Assert.Equal(1, TopicReader.Count(servers.Bootstrap, $"{Name}.public.t")); // Not half of the change.
    }

    [Fact]
    public async Task AValueThatDoesNotFitItsTypeIsTold()
    {
        const string Name = "stream_unfit";
        var properties = await CreateAsync(Name, "CREATE TABLE t (id int PRIMARY KEY, n numeric(5, 2), i interval)");
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();

        await servers.Postgres.SqlAsync(Name, "INSERT INTO t VALUES (1, 'NaN'), (2, 'NaN'); "
            + "INSERT INTO t VALUES (3, 0, '300000 years')");

        var failure = await Assert.ThrowsAsync<ConnectorException>(() => connector.EndAsync());
        Assert.Contains("public.t", failure.Problem, StringComparison.Ordinal);
        Assert.Single(connector.Log, line => line.Contains("decimal.handling.mode=string", StringComparison.Ordinal));
    }

    /// <summary>As while a huge transaction is published.</summary>
    [Fact]
    public async Task TheServerGetsTheStatusWhileNobodyReads()
    {
        const string Name = "stream_status";
        var cancellation = TestContext.Current.CancellationToken;
        var config = PostgresConfig.Of(await CreateAsync(Name, "CREATE PUBLICATION p"));
        var connection = await ReplicationConnection.OpenAsync(PostgresEndpoint.Of(config), Name, cancellation);
        await connection.QueryAsync($"CREATE_REPLICATION_SLOT {Name} TEMPORARY LOGICAL pgoutput", cancellation);
        var request = new StreamRequest(Name, "p", default, 15) { StatusInterval = TimeSpan.FromMilliseconds(50) };
        await using var stream = await ReplicationStream.StartAsync(connection, request, cancellation);

        var replies = new HashSet<string>();
        await Poll.Until(
            async () => replies.Add(await servers.Postgres.ScalarAsync<string>(Name,
                $"SELECT concat(reply_time) FROM pg_stat_replication WHERE application_name = '{Name}'"))
                && replies.Count > 3,
            () => string.Join(", ", replies));
    }

    private async Task<Dictionary<string, string>> CreateAsync(string database, string sql)
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(database);
        await servers.Postgres.SqlAsync(database, sql);
        return ConnectorUnderTest.Properties(servers.Postgres, database, database);
    }
}
