using Millrace.Shared;

namespace Millrace.Integration.Commands;

/// <summary>The ways to give the setting compatibility. The scripts of release 0.3.0 test what it selects.</summary>
public sealed class CompatibilityTests : IDisposable
{
    private const string Wrong = "MILLRACE_COMPATIBILITY=0.2";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");

    [Theory]
    [InlineData("server.properties")]
    [InlineData("server.yaml")]
    [InlineData("--set")]
    [InlineData("variable")]
    public async Task AServerTakesItFrom(string place)
    {
        await using var server = await (place switch
        {
            "--set" => MillraceServer.Start(place, "compatibility=0.3"),
            "variable" => MillraceServer.StartWithEnvironment("MILLRACE_COMPATIBILITY=0.3"),
            "server.yaml" => MillraceServer.Start("--config", Write(place, "compatibility: 0.3")),
            _ => MillraceServer.Start("--config", Write(place, "compatibility=0.3")),
        });

        Assert.Equal("0.3", await ReleaseAtAsync(server.Http));
        Assert.DoesNotContain("no effect", server.Errors);
    }

    [Fact]
    public async Task AWorkerTakesItFromItsFile()
    {
        await using var server = await MillraceServer.Start();
        await using var worker = MillraceServer.Run("connect", "worker", WorkerFile(server.Bootstrap, "0.3"));
        using var deadline = ChildProcess.Deadline();
        var ready = await worker.Output.ReadLineAsync(deadline.Token);
        Assert.True(ready is not null, worker.Errors);

        Assert.Equal("0.3", await ReleaseAtAsync(ready.Split('=')[1]));
        Assert.Equal("current", await ReleaseAtAsync(server.Http));
        Assert.DoesNotContain("no effect", worker.Errors);
    }

    [Fact]
    public async Task AWrongValueIsRefusedWithItsPlaceAndTheRightOnes()
    {
        await using var running = await MillraceServer.Start();
        var program = MillraceServer.Program;
        string[] server =
            [program, "server", "--data", $"{_folder}/data", "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0"];
        string[] worker = [program, "connect", "worker"];

        await RefusesAsync("--set", [.. server, "--set", "compatibility=0.2"]);
        await RefusesAsync("server.yaml", [.. server, "--config", Write("server.yaml", "compatibility: 0.2")]);
        await RefusesAsync("MILLRACE_COMPATIBILITY", [Wrong, .. server]);
        await RefusesAsync(Wrong, [Wrong, program, "pipeline", "list", "--http", running.Http]);
        await RefusesAsync(Wrong, [Wrong, .. worker, WorkerFile(running.Bootstrap, "0.3")]);
        await RefusesAsync("worker.properties", [.. worker, WorkerFile(running.Bootstrap, "0.2")]);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static async Task RefusesAsync(string place, string[] command)
    {
        await using var process = ChildProcess.Start("env", command);
        using var deadline = ChildProcess.Deadline();
        Assert.Equal(2, await process.Exit(deadline.Token));
        Assert.Contains(place, process.Errors);
        Assert.Matches(@"0\.3, 0\.5, 0\.6, 0\.7.*current", process.Errors);
    }

    private static async Task<string> ReleaseAtAsync(string http)
    {
        using var client = new HttpClient();
        using var response = await client.GetAsync(new Uri($"http://{http}/pipelines"));
        return Assert.Single(response.Headers.GetValues("Millrace-Compatibility"));
    }

    private string WorkerFile(string bootstrap, string release) => Write(
        "worker.properties", $"bootstrap.servers={bootstrap}\nlisteners=http://127.0.0.1:0\ncompatibility={release}");

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}
