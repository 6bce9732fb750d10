using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <summary>What can go wrong around the README's first steps, which <see cref="PageTests.Readme"/> follows.</summary>
public sealed class PlaygroundTests : IDisposable
{
    /// <summary>Without an estimate, the console's list of tables shows "?" for their rows.</summary>
    private const string HasRowEstimate = "SELECT reltuples >= 0 FROM pg_class WHERE relname = $$orders$$";

    private readonly DirectoryInfo _state = Directory.CreateTempSubdirectory("millrace-");
    private readonly int _kafka = FreePort.Next(), _http = FreePort.Next();
    private readonly int _sql = FreePort.Next(), _postgres = FreePort.Next();

    private string Start => $"playground --ports {_kafka},{_http},{_sql},{_postgres}";

    private string Shop => $"postgresql://shop:millrace@127.0.0.1:{_postgres}/shop";

    /// <summary>A playground ends when its socket is deleted.</summary>
    public void Dispose() => _state.Delete(recursive: true);

    [Fact]
    public async Task ItSurvivesMistakesAndCrashesAndLeavesNothing()
    {
        PrivatePostgres.Require();
        using (var other = new TcpListener(IPAddress.Loopback, _http))
        {
            other.Start();
            await Expect(Start, 1, $"Cannot listen on port {_http}.* --ports {_kafka},");
        }

        var directory = (await Expect(Start, 0, "log +(.*)/millrace.log")).Groups[1].Value;
        Assert.Equal("t", await Query(HasRowEstimate));
        await Expect(Start, 0, "running already");
        await Expect("playground app copy", 1, "cannot use copy");
        await Expect("playground app stop", 0, "is stopped");
        var lastOrder = await Query("SELECT max(id) FROM orders");

        var postmaster = File.ReadLines($"{directory}/postgres/data/postmaster.pid").First();
        var host = await Shell($"cut -d ' ' -f 4 /proc/{postmaster}/stat");
        await Shell($"kill -9 {postmaster} $(pgrep -P {host} -f 'server --data')");
        await Poll.Until(
            () => File.ReadLines($"{directory}/millrace.log").Count(line => line.Contains(" serving /")) == 2,
            () => "the server is not restarted");
        await Poll.Until(async () => await Query("SELECT 1") == "1", () => "PostgreSQL is not restarted");
        await Expect("playground app shop", 0, "writes to shop");
        await Poll.Until(
            async () => await Query($"SELECT max(id) > {lastOrder} FROM orders") == "t", () => "no order is placed");

        var password = Path.Combine(_state.FullName, "password");
        await Shell($"printf 'millrace\\n  \\n' > {password}");
        await Expect($"replicate postgresql://shop@127.0.0.1:{_postgres}/shop {Shop} --http 127.0.0.1:{_http} "
            + $"--source-password-file {password}", 2, $"{password} ends in white space");

        await Shell($"kill -9 {host}");
        await Poll.Until(
            async () => !Directory.Exists(directory) && await Shell($"pgrep -f '[/]{directory[1..]}' || true") == "",
            () => $"{directory} or its processes are left");
        await Expect("playground stop", 0, "No playground is running");
    }

    private static async Task<string> Shell(string command) => (await ChildProcess.Run(command, "bash")).Trim();

    private Task<string> Query(string sql) => Shell($"psql -XAtc '{sql}' {Shop} || true");

    private async Task<Match> Expect(string command, int code, string pattern)
    {
        var output = await Shell($"XDG_STATE_HOME={_state} {MillraceServer.Program} {command} 2>&1; echo exit $?");
        var match = Regex.Match(output, pattern);
        Assert.True(match.Success && output.EndsWith($"exit {code}", StringComparison.Ordinal), output);
        return match;
    }
}
