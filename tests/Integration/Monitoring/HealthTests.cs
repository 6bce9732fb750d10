using System.Net;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Monitoring;

/// <summary><c>/livez</c>, <c>/readyz</c> and <c>/healthz</c> tell the truth.</summary>
public sealed class HealthTests
{
    [Theory]
    [InlineData("/livez")]
    [InlineData("/readyz")]
    [InlineData("/healthz")]
    public async Task AServerThatServesIsWell(string path)
    {
        await using var server = await MillraceServer.Start();
        Assert.Equal((HttpStatusCode.OK, "ok"), await Scrape.Get(server, path));
    }

    [Fact]
    public async Task ADiskThatFailsMakesItUnready()
    {
        await using var server = await MillraceServer.Start(Writers.Settings);
        using var writers = new Writers(server);
        await writers.Write(1);
        await using (await Strace.Attach(server, "fdatasync", "EIO", "1"))
        {
            await Poll.Until(
                async () => (await writers.All(writer => writer.Write()))
                    .Contains(Confluent.Kafka.ErrorCode.KafkaStorageError),
                () => "no write has failed");
        }

        foreach (var path in new[] { "/readyz", "/healthz" })
        {
            var (status, text) = await Scrape.Get(server, path);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, status);
            Assert.Contains("Repair or replace the disk, then restart the broker.", text, StringComparison.Ordinal);
        }

        Assert.Equal((HttpStatusCode.OK, "ok"), await Scrape.Get(server, "/livez"));
        Assert.Equal(1, (await Scrape.Of(server))["kafka_log_logmanager_offlinelogdirectorycount"]);
    }

    /// <summary>The start stands still where it reads a file that somebody has yet to write: a pipe.</summary>
    [Fact]
    public async Task AServerThatStartsForLongIsAliveAndNotReady()
    {
        var folder = Directory.CreateTempSubdirectory("millrace-starting-");
        try
        {
            var pipe = Path.Combine(folder.FullName, "meta.properties");
            await ChildProcess.Run("", "mkfifo", pipe);
            await using var server = MillraceServer.In(folder.FullName);
            var started = server.StartAgain();
            await Poll.Until(
                () => IsAnswered(server, "/livez", HttpStatusCode.OK), () => "nobody answers at the HTTP port");
            Assert.True(await IsAnswered(server, "/readyz", HttpStatusCode.ServiceUnavailable));

            await File.WriteAllTextAsync(
                pipe, "version=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAQ\nnode.id=1\ndirectory.id=AAAAAAAAAAAAAAAAAAAAAg\n",
                TestContext.Current.CancellationToken);
            await started;
            Assert.True(await IsAnswered(server, "/readyz", HttpStatusCode.OK));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<bool> IsAnswered(MillraceServer server, string path, HttpStatusCode status)
    {
        try
        {
            return (await Scrape.Get(server, path)).Status == status;
        }
        catch (HttpRequestException)
        {
            return false; // nobody listens yet
        }
    }
}
