using Millrace.Shared;

namespace Millrace.Integration.Sinks;

/// <summary><c>millrace connect worker</c> as a process. Workers of one group share their connectors.</summary>
/// <param name="Address">The host and port of its REST API.</param>
internal sealed record SinkWorker(ChildProcess Process, string Address)
{
    /// <summary>Short enough for a quick takeover, and long enough for a busy machine.</summary>
    private const string SessionTimeoutMs = "3000";

    public static IReadOnlyDictionary<string, string> ConnectorProperties { get; } = new Dictionary<string, string>
    {
        ["consumer.override.session.timeout.ms"] = SessionTimeoutMs,
        ["consumer.override.heartbeat.interval.ms"] = "200",
    };

    public static Task<SinkWorker> StartAsync(string bootstrap, string group, params IEnumerable<string> settings) =>
        StartProgramAsync(MillraceServer.Program, bootstrap, group, settings);

    public static async Task<SinkWorker> StartProgramAsync(
        string program, string bootstrap, string group, params IEnumerable<string> settings)
    {
        var file = Path.Combine(Path.GetTempPath(), $"{group}-{Guid.NewGuid():N}.properties");
        await File.WriteAllLinesAsync(file,
        [
            $"bootstrap.servers={bootstrap}", $"group.id={group}", "listeners=http://127.0.0.1:0",
            $"session.timeout.ms={SessionTimeoutMs}", .. settings,
        ], TestContext.Current.CancellationToken);

        // Cloud SDKs must not look for a metadata server, whatever a test forgets to configure.
        var process = ChildProcess.Start(
            "env", "AWS_EC2_METADATA_DISABLED=true", program, "connect", "worker", file);
        try
        {
            using var deadline = ChildProcess.Deadline();
            while (await process.Output.ReadLineAsync(deadline.Token) is { } line)
            {
                if (line.Split("ready http=") is ["", var address])
                    return new SinkWorker(process, address);
            }
            throw new InvalidOperationException(
                $"The worker ended with {await process.Exit(deadline.Token)}: {process.Errors}");
        }
        catch
        {
            await process.DisposeAsync();
            throw;
        }
        finally
        {
            File.Delete(file);
        }
    }
}
