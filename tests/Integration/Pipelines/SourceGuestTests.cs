using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>What an application and its pipeline notice of each other. Both databases have plain owners.</summary>
public sealed class SourceGuestTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncLifetime
{
    private readonly string _name = "g" + Guid.NewGuid().ToString("N")[..8];
    private PrivatePostgres _postgres = null!;
    private MillraceServer _server = null!;
    private TestPipeline _pipeline = null!;

    private string Sessions => $"FROM pg_stat_activity WHERE usename = '{_name}'";

    public async ValueTask InitializeAsync()
    {
        (_postgres, _server) = (await servers.PostgresAsync(), await servers.MillraceAsync());
        var (source, target) = (await DatabaseAsync(_name), await DatabaseAsync($"{_name}_copy"));
        _pipeline = new TestPipeline(_server, _name, source, target)
        {
            SourceUrl = source.Url.Replace("postgres@", $"{_name}@", StringComparison.Ordinal),
            TargetUrl = target.Url.Replace("postgres@", $"{_name}_copy@", StringComparison.Ordinal),
        };
        await OwnerRunsAsync("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1), (2), (3)");
    }

    public ValueTask DisposeAsync() => _pipeline?.DisposeAsync() ?? default;

    [Fact]
    public async Task AMigrationWithALockTimeoutSucceedsDuringACopy()
    {
        await BeginSlowCopyAsync();

        await OwnerRunsAsync("SET lock_timeout = '1s'; ALTER TABLE t ADD c int; DELETE FROM t WHERE id > 100");

        await _pipeline.CommandAsync(0, "alter", "--max-copy-rate", "0");
        await _pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task OtherTablesFlowWhileACopyWaitsForItsSnapshot()
    {
        await _pipeline.ReplicateAsync();
        await using (var writer = await _postgres.HoldAsync("postgres", "BEGIN; SELECT txid_current()"))
        {
            await OwnerRunsAsync("CREATE TABLE added (id int PRIMARY KEY); INSERT INTO added VALUES (1), (2), (3)");
            await _pipeline.UntilStatusAsync($"(process {writer.ProcessID}");

            await OwnerRunsAsync("INSERT INTO t VALUES (4); DELETE FROM added WHERE id = 1");

            await _pipeline.UntilAsync(
                async _ => await _pipeline.Target.LinesAsync("SELECT max(id) FROM t") is ["4"], () => "the new row");
            await Poll.Until(() => Librdkafka.Read(_server.Bootstrap, $"{_name}.public.t").Count == 4, () => "events");
        }
        await _pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task TheStartSaysHowAnOwnerCanDropAKeyWithoutFailedWrites()
    {
        const string Advice = """ALTER TABLE "public"."t" REPLICA IDENTITY FULL;""";
        const string Migration =
            "ALTER TABLE t DROP CONSTRAINT t_pkey; DELETE FROM t WHERE id = 1; ALTER TABLE t ADD PRIMARY KEY (id, v)";
        await OwnerRunsAsync("UPDATE t SET v = 'a'");
        Assert.Contains(Advice, await _pipeline.ReplicateAsync("--no-topics"));
        await Assert.ThrowsAsync<Npgsql.PostgresException>(() => OwnerRunsAsync(Migration));

        await OwnerRunsAsync($"{Advice} {Migration}; ALTER TABLE t REPLICA IDENTITY DEFAULT");

        await _pipeline.UntilEqualAsync();
        Assert.Equal(["d"], await _pipeline.Target.LinesAsync("SELECT relreplident FROM pg_class WHERE relname = 't'"));
        Assert.DoesNotContain(Advice, await _pipeline.CommandAsync(0, "status"));
    }

    [Fact]
    public async Task AStandbyIsTheFirstReasonOfItsRefusal()
    {
        await using var primary = await PrivatePostgres.StartAsync();
        await primary.SqlAsync("postgres",
            "CREATE ROLE app LOGIN REPLICATION; CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t OWNER TO app");
        await using var standby = await primary.StandbyAsync();

        var refusal = await _server.RunAsync(2, "replicate", $"postgresql://app@127.0.0.1:{standby.Port}/postgres",
            _pipeline.TargetUrl, "--exclude", "absent");

        Assert.StartsWith("error: this server is a standby, and the connector needs the primary", refusal);
        Assert.DoesNotContain("CREATE PUBLICATION", refusal);
    }

    [Fact]
    public async Task ACutoverPrintsOneLineForVeryManyDifferencesOfAKind()
    {
        await _pipeline.ReplicateAsync("--no-topics");
        var checks = Enumerable.Range(100, 120).Select(n => $"ADD CONSTRAINT c{n} CHECK (id <> {n})");
        await _pipeline.Target.RunAsync($"ALTER TABLE t {string.Join(", ", checks)}");

        var text = await _pipeline.CommandAsync(1, "cutover");
        var json = await _pipeline.CommandAsync(1, "cutover", "-o", "json");

        Assert.True(text.Split('\n').Length < 20, text);
        Assert.Matches(@"differs: .*c100.*\(and 119 more of this kind\)", text);
        Assert.DoesNotContain("c219", text);
        Assert.Contains("c219", json);
        Assert.DoesNotContain("more of this kind", json);
    }

    /// <summary>The rows do not fit in the sockets' buffers, so the read keeps its session and its lock.</summary>
    private async Task BeginSlowCopyAsync()
    {
        await OwnerRunsAsync("INSERT INTO t SELECT generate_series(4, 15000), repeat('x', 999)");
        await _pipeline.SendAsync(HttpMethod.Post, "pipelines",
            new { source = _pipeline.SourceUrl, target = _pipeline.TargetUrl, max_copy_rate = 100 });
        await UntilSessionsAsync("count(*) > 0", "wait_event = 'ClientWrite'");
    }

    private Task OwnerRunsAsync(string sql) => _pipeline.Source.RunAsync($"SET ROLE {_name}; {sql}; RESET ROLE");

    private async Task UntilSessionsAsync(string goal, string filter)
    {
        List<string> seen = [];
        await Poll.Until(async () =>
        {
            seen = await _pipeline.Source.LinesAsync($"SELECT application_name, state, left(query, 99) {Sessions}");
            return await _postgres.ScalarAsync<bool>("postgres", $"SELECT {goal} {Sessions} AND {filter}");
        }, () => $"{goal} where {filter}:\n{string.Join('\n', seen)}\n{_server.Errors}");
    }

    private async Task<TestDatabase> DatabaseAsync(string name)
    {
        var database = await TestDatabase.CreateAsync(_postgres, name);
        await database.RunAsync($"CREATE ROLE {name} LOGIN REPLICATION; ALTER DATABASE {name} OWNER TO {name}");
        return database;
    }
}
