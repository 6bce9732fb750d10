using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Sinks;

public sealed class SinkRestartTests
{
    /// <summary>The dead member's session and the rebalance would both outlast the test's timeout.</summary>
    [Fact]
    public async Task ASinkDoesNotWaitForTheMemberOfItsKilledServer()
    {
        var folder = Directory.CreateTempSubdirectory("restart-");
        try
        {
            var file = Path.Combine(folder.FullName, "sink.properties");
            await File.WriteAllTextAsync(file, $"""
                name=files
                connector.class=io.millrace.connect.file.FileSinkConnector
                topics=events
                store.url={folder.FullName}
                format.class=JsonFormat
                flush.size=1
                value.converter.schemas.enable=false
                consumer.override.session.timeout.ms=1800000
                consumer.override.max.poll.interval.ms=1800000
                """, TestContext.Current.CancellationToken);
            await using var server = await MillraceServer.Start(
                "--connector", file, "--set", $"connector.allowed.directories={folder.FullName}");
            await WriteAsync(1);
            await server.Kill();
            await server.StartAgain();
            await WriteAsync(2);

            async Task WriteAsync(int count)
            {
                await InProcess.Run("{\"n\":1}\n", "produce", "events", "--bootstrap", server.Bootstrap);
                await Poll.Until(() => folder.GetFiles("*.json", SearchOption.AllDirectories).Length == count,
                    () => server.AllErrors);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
