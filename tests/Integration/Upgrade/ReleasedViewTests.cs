using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade;

/// <summary>
/// views-0.2.0.tar.gz is the data directory in which release 0.2.0 (commit 9998a552) ran <see cref="ReleasedViews"/>,
/// and views-0.2.0.txt has that release's rows after further changes. To record another release, name its program in
/// MILLRACE_PROGRAM and set MILLRACE_WRITE_RELEASE.
/// </summary>
public sealed class ReleasedViewTests : IDisposable
{
    private static readonly string Archive = Checkout.File("tests", "Integration", "Upgrade", "views-0.2.0.tar.gz");
    private static readonly string Rows = Checkout.File("tests", "Integration", "Upgrade", "views-0.2.0.txt");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ViewsContinueFromTheirChangelogs()
    {
        if (Environment.GetEnvironmentVariable("MILLRACE_WRITE_RELEASE") is not null)
            await RecordAsync();
        await ExtractAsync();
        foreach (var snapshot in _folder.GetFiles("*.state", SearchOption.AllDirectories))
            snapshot.Delete();
        await ContinueAsync();
    }

    [Fact(Explicit = true)]
    public async Task ViewsContinueFromTheirSnapshots()
    {
        await ExtractAsync();
        Assert.NotEmpty(_folder.GetFiles("*.state", SearchOption.AllDirectories));
        await ContinueAsync();
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static async Task<List<string>> RunAsync(MillraceServer server, string sql)
    {
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var (status, body) = await http.Send("POST /sql", sql);
        Assert.True(status == HttpStatusCode.OK, $"{body}\n{server.Errors}");
        return [.. body.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal)];
    }

    private static async Task<List<string>> ContinuedRowsAsync(MillraceServer server)
    {
        var rows = new List<string>();
        foreach (var name in ReleasedViews.Continued.Keys.Append("copied").Order(StringComparer.Ordinal))
            rows.AddRange((await RunAsync(server, $"TABLE {name}")).Select(row => $"{name} {row}"));
        return rows;
    }

    private static async Task<IEnumerable<string>> ValuesAsync(MillraceServer server, string sql) =>
        (await RunAsync(server, sql)).Select(
            row => string.Join('|', JsonElement.Parse(row).EnumerateObject().Select(field => field.Value)));

    /// <summary>Responds with ten times each input.</summary>
    private static async Task ServeModelAsync(HttpListener model)
    {
        var call = await model.GetContextAsync();
        using var request = await JsonDocument.ParseAsync(call.Request.InputStream, default, Cancellation);
        var predictions =
            request.RootElement.GetProperty("instances").EnumerateArray().Select(it => it.GetInt32() * 10);
        call.Response.Close(JsonSerializer.SerializeToUtf8Bytes(new { predictions }), willBlock: true);
    }

    private async Task ContinueAsync()
    {
        await using var server = await StartServerAsync("--set", "connector.allowed.hosts=none.invalid");
        await RunAsync(server, "FLUSH");
        await RunAsync(server, ReleasedViews.Changes);
        Assert.Equal(await File.ReadAllLinesAsync(Rows, Cancellation), await ContinuedRowsAsync(server));
        Assert.DoesNotContain(ReleasedViews.Continued.Keys,
            name => server.Errors.Contains($"view {name}:", StringComparison.Ordinal));

        // These are PostgreSQL's results. An append-only view keeps the three rows that it has published.
        Assert.Equal(["1|2>3>3>1", "2|2>3>3", "3|2>3", "4|2"], await ValuesAsync(server, "TABLE ordered_table"));
        Assert.Equal(["[1,2,4]", "[1,4,2,2]", "[1,4]", "[1]"], await ValuesAsync(server, "TABLE ordered_stream"));
        Assert.Equal(["2024-01-01 13:00:00|1", "2024-06-01 14:00:00|1", "|1"],
            await ValuesAsync(server, "TABLE zones"));
        Assert.Equal(["1|1", "null|1", "|2"], await ValuesAsync(server, "SELECT a::text, count FROM json_groups"));
        var stopped = Assert.Single(await RunAsync(server, "SHOW QUERIES"),
            row => !row.Contains("\"running\"", StringComparison.Ordinal));
        Assert.Matches("ordered_expired.*failed.*topic expired has lost its first records", stopped);

        // The declaration that was stored in place of the release's matches at the next start.
        Assert.Equal(0, await server.Terminate());
        await server.StartAgain();
        await RunAsync(server, "FLUSH");
        Assert.DoesNotContain("is being rebuilt", server.Errors, StringComparison.Ordinal);
        Assert.Equal(4, (await RunAsync(server, "TABLE ordered_stream")).Count);
    }

    private async Task ExtractAsync()
    {
        await using var archive = new GZipStream(File.OpenRead(Archive), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(archive, _folder.FullName, overwriteFiles: false, Cancellation);
    }

    private async Task RecordAsync()
    {
        using var model = new HttpListener { Prefixes = { ReleasedViews.Model } };
        model.Start();
        var served = ServeModelAsync(model);
        await using var server = await StartServerAsync();
        await RunAsync(server, ReleasedViews.Relations);
        foreach (var (name, query) in ReleasedViews.Continued.Concat(ReleasedViews.Corrected))
            await RunAsync(server, $"CREATE MATERIALIZED VIEW {name} AS {query}");
        await RunAsync(server, $"{ReleasedViews.Insert}; FLUSH");
        await served;
        var client = new AdminClientConfig { BootstrapServers = server.Bootstrap };
        using (var admin = new AdminClientBuilder(client).Build())
            await admin.DeleteRecordsAsync([new TopicPartitionOffset("expired", 0, 1)], new DeleteRecordsOptions());
        Assert.Equal(0, await server.Terminate());
        await using (var archive = new GZipStream(File.Create(Archive), CompressionLevel.SmallestSize))
            await TarFile.CreateFromDirectoryAsync(_folder.FullName, archive, false, Cancellation);

        await server.StartAgain();
        await RunAsync(server, "FLUSH");
        await RunAsync(server, ReleasedViews.Changes);
        await File.WriteAllLinesAsync(Rows, await ContinuedRowsAsync(server), Cancellation);
        await server.Terminate();
        foreach (var folder in _folder.GetDirectories())
            folder.Delete(recursive: true);
    }

    private async Task<MillraceServer> StartServerAsync(params string[] arguments)
    {
        var server = MillraceServer.In(Path.Combine(_folder.FullName, "data"), arguments);
        server.Environment = ["KAFKA_LOG_RETENTION_MS=-1"]; // The archive gets older, and nothing in it may expire.
        await server.StartAgain();
        return server;
    }
}
