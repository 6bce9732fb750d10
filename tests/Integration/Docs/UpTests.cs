using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <summary>What can go wrong around <c>millrace up</c> and <c>down</c>.</summary>
public sealed class UpTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");
    private readonly int _kafka = FreePort.Next(), _http = FreePort.Next();
    private readonly int _sql = FreePort.Next(), _postgres = FreePort.Next();

    private string Up => $"up --kafka 127.0.0.1:{_kafka} --http 127.0.0.1:{_http} --sql 127.0.0.1:{_sql}";

    private string Data => Path.Combine(_folder.FullName, "millrace-data");

    private string StateFile => Path.Combine(Data, "up.json");

    private string Manifest => Path.Combine(_folder.FullName, "millrace.yaml");

    private int ServerId => (int)JsonNode.Parse(File.ReadAllText(StateFile))!["Process"]!["Id"]!;

    /// <summary>A server and its sample end when their data directory is deleted.</summary>
    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task ItSurvivesMistakesAndCrashes()
    {
        await Expect("down", 0, "No server of 'millrace up' runs");
        Assert.False(Directory.Exists(Data));
        using (var other = new TcpListener(IPAddress.Loopback, _http))
        {
            other.Start();
            await Expect(Up, 2, $"--http 127.0.0.1:{_http}: .*\nThe server has not started. Its log is {Data}/up.log");
        }

        // A closed terminal sends SIGHUP to the shell's jobs.
        await Shell($"setsid -w sh -c '{MillraceServer.Program} {Up} > first.txt; kill -HUP 0' || true");
        Assert.Contains($"console  http://127.0.0.1:{_http}/ui", await Shell("cat first.txt"));
        await Expect("topic create kept", 0, "created kept");
        await Expect(Up, 0, "running already");
        await Expect($"{Up} --set num.partitions=3", 2, "other values of num.partitions");
        await Expect("up --compatibility 0.6", 2, "other values of compatibility");

        await KillServer();
        await using (var stranger = ChildProcess.Start("cat"))
        {
            var state = JsonNode.Parse(await Shell($"cat {StateFile}"))!;
            state["Process"]!["Id"] = stranger.Id;
            await Write(StateFile, state.ToJsonString());
            await Expect("down", 0, "The last one has ended without a clean shutdown");
            await Expect(Up, 0, "The server is running\\.");
            Assert.Equal("cat", await Shell($"cat /proc/{stranger.Id}/comm"));
        }

        await Write(Manifest, "topics: [");
        await Expect(Up, 2, "millrace.yaml:\\d+:\\d+: invalid YAML(.|\n)*The server keeps running");
        await Write(Manifest, "topics:\n  declared: {}\n");
        await Expect(Up, 0, "create topic declared");
        await Expect("topic list -o name", 0, "declared\nkept");
        await Expect("down", 0, "^The server is stopped. Its data stays in \\S+\nexit");
        Assert.True(File.Exists(Path.Combine(Data, ".kafka_cleanshutdown")));
        Assert.DoesNotContain("unknown-file", (await Expect($"log verify {Data}", 0, "(.|\n)*")).Value);

        await Write(StateFile, "{ damaged");
        await Write(Manifest, "listeners: SSL://0.0.0.0:9092\n");
        await Expect(Up, 2, "give --config millrace.yaml");
        await Expect("down", 0, "No server of 'millrace up' runs");
    }

    [Fact]
    public async Task OnlyANewDirectoryGetsTheNewestDefaultsAndItRemembersThem()
    {
        await Expect(Up, 0, "with the defaults of 0.7");
        await Expect("sql 'SELECT 6 * 7'", 0, "42");
        await Expect("down", 0, "is stopped");
        await Expect("config show", 0, "compatibility=0.7 +\\(millrace-data/compatibility");
        await Expect($"{Up} --compatibility 0.5", 0, "with the defaults of 0.5");
        await Expect("down", 0, "is stopped");
        await Expect(Up, 0, "with the defaults of 0.5");
        await Expect("down", 0, "is stopped");

        await using var former = await MillraceServer.Start();
        await Expect($"{Up} --data {former.Data}", 2, "is in use by another process");
        Assert.Equal(0, await former.Terminate());
        await Expect($"{Up} --data {former.Data}", 0, "with the defaults of 0.6");
        await Expect($"down --data {former.Data}", 0, "is stopped");
    }

    [Fact]
    public async Task DownNamesTheSlotsAndKeepsTheSampleWhileAPipelineFollowsIt()
    {
        PrivatePostgres.Require();
        var (shop, copy) = (UrlOf("shop"), UrlOf("copy"));
        await Expect($"{Up} --sample --sample-port {_postgres}", 0, $"source +{shop}");
        await Expect($"replicate {shop} {copy}", 0, "following");
        await Expect("pipeline pause shop", 0, "paused");
        var slot = await Query("SELECT slot_name FROM pg_replication_slots");
        var named = $"\n  {slot} in 127.0.0.1:{_postgres}/shop(.|\n)*pg_drop_replication_slot\\('{slot}'\\)";
        var folder = (await Expect("down", 0, $"databases stay in (\\S+),(.|\n)*{named}")).Groups[1].Value;

        await Expect(Up, 0, "The application writes to shop");
        var lastOrder = await Query("SELECT max(id) FROM orders");
        await Poll.Until(
            async () => await Query($"SELECT max(id) > {lastOrder} FROM orders") == "t", () => "no order is placed");
        Assert.DoesNotContain("duplicate key", await Shell($"cat {folder}/postgres/postgres.log"));
        await KillServer();
        await Expect("down", 0, named);

        await Expect(Up, 0, "The server is running\\.");
        await Expect("pipeline resume shop", 0, "resumed");
        await Expect("playground app stop", 0, "is stopped");
        await Expect("pipeline wait shop", 0, "The readers have all");
        const string Orders = "SELECT md5(string_agg(o::text, $$$$ ORDER BY id)) FROM orders o";
        Assert.Equal(await Query(Orders), await Query(Orders, "copy"));
        await Expect("pipeline delete shop", 0, "deleted shop");
        await Expect("down", 0, "its databases are deleted.\nexit");
        Assert.False(Directory.Exists(folder));
    }

    /// <summary>The slow <c>rm</c> stands for a busy disk. It fails if another process has deleted the files.</summary>
    [Fact]
    public async Task DownWaitsUntilTheSampleIsDeleted()
    {
        PrivatePostgres.Require();
        await Write(Path.Combine(_folder.CreateSubdirectory("slow").FullName, "rm"), $"""
            #!/bin/sh
            [ "$1" = -rf ] || exec /bin/rm "$@"
            sleep 8
            /bin/rm -r "$2" && echo "$2" > {_folder}/deleted
            """);
        await Shell("chmod +x slow/rm");
        await Shell($"PATH=$PWD/slow:$PATH {MillraceServer.Program} {Up} --sample --sample-port {_postgres}");
        await Expect("down", 0, "its databases are deleted.\nexit");
        Assert.Contains("millrace-sample-", await Shell("cat deleted"));
    }

    private static Task Write(string file, string text) =>
        File.WriteAllTextAsync(file, text, TestContext.Current.CancellationToken);

    private string UrlOf(string database) => $"postgresql://shop:millrace@127.0.0.1:{_postgres}/{database}";

    private Task<string> Query(string sql, string database = "shop") => Shell($"psql -XAtc '{sql}' {UrlOf(database)}");

    private async Task KillServer()
    {
        var id = ServerId;
        await Shell($"kill -9 {id}");
        await Poll.Until(
            async () => await Shell($"ps -Lo stat= -p {id} | grep -v Z || true") == "", () => "the server still runs");
    }

    private async Task<string> Shell(string command) => (await ChildProcess.Run($"""
        cd {_folder}
        export XDG_STATE_HOME=$PWD/state MILLRACE_BOOTSTRAP=127.0.0.1:{_kafka}
        export MILLRACE_HTTP_URL=127.0.0.1:{_http} MILLRACE_SQL_ADDRESS=127.0.0.1:{_sql}
        {command}
        """, "bash")).Trim();

    private async Task<Match> Expect(string command, int code, string pattern)
    {
        var output = await Shell($"{MillraceServer.Program} {command} 2>&1; echo exit $?");
        var match = Regex.Match(output, pattern);
        Assert.True(match.Success && output.EndsWith($"exit {code}", StringComparison.Ordinal), output);
        return match;
    }
}
