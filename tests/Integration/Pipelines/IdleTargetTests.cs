using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Judges;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

public sealed class IdleTargetTests(Servers servers)
{
    [Fact]
    public async Task AnIdleTargetGetsNoCommitAndContinuesWithoutACopy()
    {
        await using var scene = await StepScene.StartAsync(servers, "CREATE TABLE t (id int PRIMARY KEY)");
        var name = $"{scene.Source.Name}_idle";
        await servers.Postgres.CreateDatabaseAsync(name);
        await scene.ReplicateAsync(
            $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{name}", "--idle-check", "1h");
        await scene.ChangeAsync("INSERT INTO t VALUES (1)");

        // The source's log grows without a change, and verify waits until the pipeline has reached its end.
        await Poll.Until(async () =>
        {
            var before = await VersionAsync();
            await scene.ChangeAsync("SELECT txid_current()");
            return before == await VersionAsync();
        }, () => scene.Server.Errors);

        await scene.CommandAsync(0, "pause");
        await scene.CommandAsync(0, "resume");
        await scene.ChangeAsync("INSERT INTO t VALUES (2)");
        Assert.DoesNotMatch("has gone back|the journal does not have", scene.Server.Errors);
        await scene.CommandAsync(0, "delete");

        async Task<long> VersionAsync() =>
            await servers.Postgres.ScalarAsync<long>(name, "SELECT max(xmin::text::bigint) FROM millrace_pipelines");
    }

    [Fact]
    public async Task AnIdlePipelineSendsClickHouseNoRequest()
    {
        await using var scene = await StepScene.StartAsync(servers, "CREATE TABLE t (id int PRIMARY KEY)");
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var idle = new HttpRelay();
        await using var awake = new HttpRelay();
        await target.QueryAsync("CREATE DATABASE awake");
        await ReplicateAsync(idle, "copy", "--idle-check", "1h");
        await ReplicateAsync(awake, "awake", "--name", "awake");
        await scene.ChangeAsync("INSERT INTO t VALUES (1)");

        // The pipeline without the option is the clock: the wait spans all that it does periodically. The requests
        // that follow the last change may fall into the first round.
        await Poll.Until(async () =>
        {
            idle.Requests.Clear();
            awake.Requests.Clear();
            await scene.Source.RunAsync("SELECT txid_current()");
            await Poll.Until(() => awake.Requests.Count(ListsTables) >= 3, () => scene.Server.Errors);
            return idle.Requests.IsEmpty;
        }, () => string.Join('\n', idle.Requests));

        await scene.Source.RunAsync("INSERT INTO t VALUES (2)");
        await scene.RequireAsync("2", () => target.QueryAsync("SELECT count() FROM t FINAL"));
        Assert.NotEmpty(idle.Requests);
        await scene.Server.RunAsync(0, "pipeline", "delete", "awake");
        await scene.CommandAsync(0, "delete");

        async Task ReplicateAsync(HttpRelay relay, string database, params string[] options)
        {
            await relay.StartAsync(target.Port);
            var url = target.UrlOf(database).Replace($":{target.Port}/", $":{relay.Port}/", StringComparison.Ordinal);
            await scene.Server.RunAsync(0, ["replicate", scene.Source.Url, url, "--no-topics", .. options]);
        }

        static bool ListsTables(RelayedRequest request) =>
            request.Body.Contains("startsWith(name, 't')", StringComparison.Ordinal);
    }
}
