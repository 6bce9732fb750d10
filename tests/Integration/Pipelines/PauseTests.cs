using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>What a pause leaves running, as PostgreSQL and librdkafka see it.</summary>
public sealed class PauseTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncLifetime
{
    private const int Rows = 20_000;

    private readonly string _name = "p" + Guid.NewGuid().ToString("N")[..8];
    private PrivatePostgres _postgres = null!;
    private MillraceServer _server = null!;
    private TestPipeline _pipeline = null!;

    private string Topic => $"{_name}.public.t";

    public async ValueTask InitializeAsync()
    {
        (_postgres, _server) = (await servers.PostgresAsync(), await servers.MillraceAsync());
        await _postgres.SqlAsync("postgres", $"CREATE ROLE {_name} LOGIN REPLICATION");
        _pipeline = await NewAsync(_name, await DatabaseAsync(_name));
        await _pipeline.Source.RunAsync($"SET ROLE {_name}; CREATE TABLE t (id int PRIMARY KEY); "
            + $"INSERT INTO t SELECT generate_series(1, {Rows}); RESET ROLE");
    }

    public ValueTask DisposeAsync() => _pipeline?.DisposeAsync() ?? default;

    [Fact]
    public async Task NoCopyRunsUntilTheResumeAndTheTopicsStillGetChanges()
    {
        await BeginSlowCopyAsync(_pipeline, _name);
        await UntilCopiesAsync(1); // The target and the topics share it, and it ends only when both have left.
        Assert.DoesNotContain("warning", await _pipeline.CommandAsync(0, "pause"));
        await UntilCopiesAsync(0);

        await _server.Kill();
        await _server.StartAgain();
        await _pipeline.Source.RunAsync("INSERT INTO t VALUES (-1)");
        await _pipeline.UntilStatusAsync("their copy is paused");
        using var admin = new AdminClientBuilder(new ClientConfig { BootstrapServers = _server.Bootstrap }).Build();
        var timeout = TimeSpan.FromMinutes(1);
        await Poll.Until(
            () => admin.GetMetadata(timeout).Topics.Exists(it => it.Topic == Topic)
                && Keys().Exists(key => key.Contains(":-1}", StringComparison.Ordinal)), () => _server.Errors);
        await UntilCopiesAsync(0);

        await _pipeline.CommandAsync(0, "alter", "--max-copy-rate", "0");
        await _pipeline.CommandAsync(0, "resume");
        await _pipeline.UntilEqualAsync();
        await _pipeline.CommandAsync(0, "resync");
        await _pipeline.UntilEqualAsync();
        Assert.Equal(Rows + 1, Keys().Count);

        using var member = Librdkafka.Consumer(_server.Bootstrap, $"connect-{_name}");
        var partition = new TopicPartition(Topic, 0);
        await Poll.Until(
            () => member.Committed([partition], timeout)[0].Offset
                == member.QueryWatermarkOffsets(partition, timeout).High, () => "the group has a lag");
        await _pipeline.CommandAsync(0, "delete");
        Assert.DoesNotContain(admin.ListGroups(timeout), it => it.Group == $"connect-{_name}");
    }

    [Fact]
    public async Task TheTopicsOfASharedCaptureAreCopiedWhileOnePipelineRuns()
    {
        await using var other = await NewAsync($"{_name}b", _pipeline.Source);
        await BeginSlowCopyAsync(_pipeline, _name);
        await _pipeline.SendAsync(HttpMethod.Patch, $"connectors/{_name}-source/config",
            new Dictionary<string, string> { ["journal.copy.spool.max.bytes"] = "0" }); // Each reads for itself.
        await BeginSlowCopyAsync(other, $"{_name}b");
        await UntilCopiesAsync(3);

        Assert.Contains($"'millrace connector pause {_name}-source'", await _pipeline.CommandAsync(0, "pause"));
        await UntilCopiesAsync(2);
        await _server.RunAsync(0, "connector", "pause", $"{_name}-source");
        await UntilCopiesAsync(0);

        await other.CommandAsync(0, "resume");
        await UntilCopiesAsync(2);
        await other.CommandAsync(0, "pause");
        await UntilCopiesAsync(0);
    }

    [Fact]
    public async Task AComparisonInTheBackgroundEnds()
    {
        await _pipeline.ReplicateAsync("--verify-every", "1s", "--no-topics");
        await using var migration = await _postgres.HoldAsync(_name, "BEGIN; LOCK t");
        await UntilSessionsAsync("count(*) > 0", "wait_event_type = 'Lock'");
        await _pipeline.CommandAsync(0, "pause");
        await UntilCopiesAsync(0);
    }

    [Fact]
    public async Task APlainConnectorsSnapshotEndsAlsoWhileItsQuerySendsNothing()
    {
        var properties = new Dictionary<string, string>(_pipeline.Source.CaptureProperties())
        {
            ["topic.prefix"] = _name,
            ["database.user"] = _name,
            ["publication.autocreate.mode"] = "filtered",
            ["snapshot.select.statement.overrides"] = "public.t",
            ["snapshot.select.statement.overrides.public.t"] = "SELECT * FROM t WHERE pg_sleep(999) IS NOT NULL",
        };
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{_name}/config", properties);
        await UntilSessionsAsync("count(*) > 0", "wait_event = 'PgSleep'");
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{_name}/pause");
        await UntilCopiesAsync(0);
        await _pipeline.SendAsync(HttpMethod.Delete, $"connectors/{_name}?purge=true");
    }

    [Fact]
    public async Task APollingSourcesQueryEnds()
    {
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{_name}/config", new Dictionary<string, string>
        {
            ["connector.class"] = "io.confluent.connect.jdbc.JdbcSourceConnector",
            ["connection.url"] = $"jdbc:postgresql://127.0.0.1:{_postgres.Port}/{_name}",
            ["connection.user"] = _name,
            ["topic.prefix"] = _name,
            ["mode"] = "bulk",
            ["query"] = "SELECT * FROM t WHERE pg_sleep(999 + id) IS NOT NULL",
        });
        await UntilSessionsAsync("count(*) > 0", "wait_event = 'PgSleep'");
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{_name}/pause");
        await UntilCopiesAsync(0);
        await _pipeline.SendAsync(HttpMethod.Delete, $"connectors/{_name}");
    }

    [Theory]
    [InlineData("mariadb")]
    [InlineData("mysql", Explicit = true)]
    public async Task APlainConnectorsBusyQueryEndsIn(string product)
    {
        await using var mysql = await PrivateMySql.LeaseAsync(product);
        var source = await TestDatabase.CreateAsync(mysql, _name);
        await source.RunAsync($"CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); CREATE USER {_name}; "
            + $"GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {_name}");
        var properties = new Dictionary<string, string>(source.CaptureProperties())
        {
            ["topic.prefix"] = _name,
            ["database.user"] = _name,
            ["snapshot.select.statement.overrides"] = $"{_name}.t",

            // Unlike SLEEP, this function does not notice a closed connection.
            [$"snapshot.select.statement.overrides.{_name}.t"] =
                $"SELECT * FROM {_name}.t WHERE BENCHMARK(99999999999, id + RAND()) = 0",
        };
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{_name}/config", properties);
        var busy = $"SELECT ID FROM information_schema.PROCESSLIST WHERE USER = '{_name}' AND INFO LIKE '%BENCHMARK%'";
        await Poll.Until(async () => await source.LinesAsync($"{busy} AND TIME > 0") is [_], () => _server.Errors);

        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{_name}/pause");
        await Poll.Until(async () => await source.LinesAsync(busy) is [], () => _server.Errors);
        await _pipeline.SendAsync(HttpMethod.Delete, $"connectors/{_name}");
    }

    [Fact]
    public async Task ASourceMayRefuseTheCheckForClosedConnections()
    {
        await _pipeline.Source.RunAsync("REVOKE EXECUTE ON FUNCTION current_setting(text, boolean) FROM PUBLIC");
        await _pipeline.ReplicateAsync("--no-topics");
        await _pipeline.UntilEqualAsync();
    }

    private static Task<string> BeginSlowCopyAsync(TestPipeline pipeline, string name) => pipeline.SendAsync(
        HttpMethod.Post, "pipelines",
        new { name, source = pipeline.SourceUrl, target = pipeline.TargetUrl, max_copy_rate = 100, jobs = 1 });

    private List<string> Keys() => Librdkafka.Read(_server.Bootstrap, Topic).ConvertAll(it => it.Message.Key);

    /// <summary>Each copy has one session that reads the table.</summary>
    private Task UntilCopiesAsync(int count) => UntilSessionsAsync(
        $"count(*) = {count}", count == 0 ? "backend_xmin IS NOT NULL" : "query LIKE '%COPY %'");

    private async Task UntilSessionsAsync(string goal, string filter)
    {
        var (sessions, seen) = ($"FROM pg_stat_activity WHERE datname = '{_name}' AND usename = '{_name}'", "");
        await Poll.Until(async () =>
        {
            seen = string.Join('\n', await _pipeline.Source.LinesAsync(
                $"SELECT application_name, state, backend_xmin::text, left(query, 99) {sessions}"));
            return await _postgres.ScalarAsync<bool>("postgres", $"SELECT {goal} {sessions} AND {filter}");
        }, () => $"{goal} where {filter}:\n{seen}\n{_server.Errors}");
    }

    private async Task<TestDatabase> DatabaseAsync(string name)
    {
        var database = await TestDatabase.CreateAsync(_postgres, name);
        await database.RunAsync($"ALTER DATABASE {name} OWNER TO {_name}");
        return database;
    }

    private async Task<TestPipeline> NewAsync(string name, TestDatabase source)
    {
        var target = await DatabaseAsync($"{name}_copy");
        return new TestPipeline(_server, name, source, target) { SourceUrl = UrlOf(source), TargetUrl = UrlOf(target) };

        string UrlOf(TestDatabase database) => database.Url.Replace("postgres@", $"{_name}@", StringComparison.Ordinal);
    }
}
