using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary><c>millrace demo --nodes 3</c>.</summary>
public sealed class ClusterDemoTests
{
    [Fact(Explicit = true)]
    public async Task ANodeLosesItsDiskAndNothingIsLost()
    {
        PrivatePostgres.Require();
        var redis = TestServers.Require("redis", "bin");
        await using var demo = MillraceServer.Run(
            "demo", "--nodes", "3", "--seconds", "10", "--rate", "20", "--redis", redis);
        var output = await demo.Output.ReadToEndAsync(TestContext.Current.CancellationToken);
        Assert.True(await demo.Exit(TestContext.Current.CancellationToken) == 0, output + demo.Errors);
        Assert.Matches(@"(?s)killed (node \d) .* deleted its disk.* on two nodes.*\1 has refilled itself", output);
        Assert.Matches("(?s)dropped .* slot.*healed itself.*dropped the table.*healed itself", output);
        Assert.Matches(@"analytics +\d+ rows equal in PostgreSQL", output);
        Assert.Matches(@"cache +\d+ rows equal in Redis", output);
        Assert.Contains("(twice in a topic: 0,", output, StringComparison.Ordinal);
        Assert.Contains("Nothing was lost: every copy equals the tables", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WithoutEtcdItSaysWhatToInstall()
    {
        var path = Directory.CreateTempSubdirectory("millrace-path-");
        foreach (var program in (string[])["sh", "rm"])
            File.CreateSymbolicLink(Path.Combine(path.FullName, program), $"/bin/{program}");
        await using var demo = ChildProcess.Start(
            "env", $"PATH={path.FullName}", MillraceServer.Program, "demo", "--nodes", "3");
        var code = await demo.Exit(TestContext.Current.CancellationToken);
        path.Delete(recursive: true);
        Assert.Equal(1, code);
        Assert.Contains("apt install etcd-server", demo.Errors, StringComparison.Ordinal);
    }
}
