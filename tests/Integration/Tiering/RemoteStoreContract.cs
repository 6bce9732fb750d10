using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Millrace.Core.Tiering;
using Millrace.Integration.Sinks.Objects;
using Millrace.Integration.Sinks.Warehouses;
using Millrace.Shared;
using Millrace.Tiering;

namespace Millrace.Integration.Tiering;

/// <summary>Every store keeps the promises of <see cref="IRemoteStore"/>, as the store's own client sees them.
/// </summary>
public sealed class RemoteStoreContract
{
    private static readonly RemoteBytes OneByte = new(new byte[1]);

    [Theory]
    [InlineData("file")]
    [InlineData("s3")]
    [InlineData("azure")]
    [InlineData("gcs")]
    public async Task AStoreKeepsTheContract(string kind)
    {
        await using var server = await ObjectServer.StartAsync(kind);
        using var store = RemoteLocation.Parse(UrlOf(kind, server)).Open();

        await WritesAndReadsAsync(store, server);
        await OneCreatorWinsAsync(store, server);
        await ListsInOrderAsync(store);
        await AFailedUploadLeavesNothingAsync(store, server);
        Assert.Empty(await StoredAsync(server, "probe"));
        if (kind != "file")
            await AnOutageIsRetriableAsync(kind, server);
    }

    [Fact]
    public async Task AChangeOfAFilesOwnerOrModeDoesNotMakeItACopy()
    {
        using var bucket = new Restoring.Bucket();
        using var store = RemoteLocation.Parse(bucket.Url).Open();
        var file = bucket.PathOf("store/a");
        await File.WriteAllTextAsync(file, "", TestContext.Current.CancellationToken);
        Assert.SkipWhen(await StatAsync("%W") == "0", "the file system has no times of birth");
        var (stored, changed) = (await store.StoredAtAsync("a"), await StatAsync("%z"));

        await Poll.Until(async () =>
        {
            await ChildProcess.Run("", "chmod", "600", file);
            return await StatAsync("%z") != changed;
        }, () => "the ctime stays");

        Assert.Equal(stored, await store.StoredAtAsync("a"));

        async Task<string> StatAsync(string format) => (await ChildProcess.Run("", "stat", "-c", format, file)).Trim();
    }

    [Theory(Explicit = true)]
    [InlineData("file")]
    [InlineData("s3")]
    [InlineData("azure")]
    public async Task AGibibyteIsUploadedWithoutBufferingIt(string kind)
    {
        await using var server = await ObjectServer.StartAsync(kind);
        using var store = RemoteLocation.Parse(UrlOf(kind, server)).Open();
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var peak = before;
        var content = new Generated(1L << 30, (_, bytes) =>
        {
            bytes.Fill(7);
            peak = Math.Max(peak, GC.GetTotalMemory(forceFullCollection: false));
        });

        Assert.Null(await Call<RemoteFailure?>(done => store.Put("large", content, done)));
        var end = new byte[3];
        Assert.Equal(2, await new RemoteObjects(store).ReadAsync("large", content.Length - 2, end));
        Assert.Equal([7, 7, 0], end);
        Assert.InRange(peak - before, 0, content.Length / 2);
    }

    /// <summary>The checksum is taken in a first pass, so other bytes in the second are corruption in transit.
    /// </summary>
    [Theory(Explicit = true)]
    [InlineData("s3", "")]
    [InlineData("s3", "&s3.checksums.enabled=false")]
    [InlineData("azure", "")]
    public async Task TheServiceRefusesAnUploadThatChangesOnItsWay(string kind, string query)
    {
        await using var server = await ObjectServer.StartAsync(kind);
        using var store = RemoteLocation.Parse(UrlOf(kind, server) + query).Open();
        byte pass = 0;
        var changing = new Generated(100, (_, bytes) => bytes.Fill(pass++));

        Assert.Null(await Call<RemoteFailure?>(done => store.Put("sound", OneByte, done)));
        Assert.NotNull(await Call<RemoteFailure?>(done => store.Put("changed/a", changing, done)));
        Assert.Empty(await StoredAsync(server, "changed"));
    }

    [Theory]
    [InlineData(false, "ignores conditional writes")]
    [InlineData(true, "did not confirm the CRC32C checksum")]
    public async Task NothingIsWrittenToAStoreThatIgnoresHeaders(bool sendsChecksums, string problem)
    {
        await using var server = new CarelessBucket();
        await server.StartAsync();
        using var store = RemoteLocation.Parse($"s3://lake?store.url={server.Url}&aws.access.key.id=a"
            + $"&aws.secret.access.key=b&s3.checksums.enabled={sendsChecksums}").Open();

        var failure = await Call<RemoteFailure?>(done => store.Put("segment", OneByte, done));

        Assert.Contains(problem, failure?.Message, StringComparison.Ordinal);
        Assert.Equal(RemoteError.Refused, failure?.Error);
        Assert.All(server.Paths, path => Assert.StartsWith("/lake/probe/", path, StringComparison.Ordinal));
    }

    private static async Task WritesAndReadsAsync(RemoteStore store, ObjectServer server)
    {
        const string Key = "data/.a+b=c";
        var bytes = new byte[11 << 20]; // more than one piece of an upload to Google
        new Random(1).NextBytes(bytes);
        Assert.Null(await Call<RemoteFailure?>(done => store.Put(Key, new RemoteBytes(default), done)));
        Assert.Empty(await new RemoteObjects(store).GetAsync(Key));
        Assert.Null(await Call<RemoteFailure?>(done => store.Put(Key, OneByte, done)));
        Assert.Equal([new(Key, 1)], await new RemoteObjects(store).ListAsync("").ToListAsync());
        Assert.Null(await Call<RemoteFailure?>(done => store.Delete(Key, done)));
        Assert.Null(await Call<RemoteFailure?>(done => store.Delete(Key, done)));
        Assert.Equal(RemoteError.NotFound, (await Call<RemoteResult<byte[]>>(it => store.Get(Key, it))).Failure?.Error);
        Assert.Equal(RemoteError.NotFound,
            (await Call<RemoteResult<int>>(done => store.Read(Key, 0, new byte[1], done))).Failure?.Error);

        Assert.Null(await Call<RemoteFailure?>(done => store.Put("data/large", new RemoteBytes(bytes), done)));
        Assert.True(Assert.Single(await StoredAsync(server, "data")).SequenceEqual(bytes));
        foreach (var position in (int[])[0, 70_001, bytes.Length - 10, bytes.Length, bytes.Length + 10])
        {
            var range = new byte[1010].AsMemory(10);
            var count = await new RemoteObjects(store).ReadAsync("data/large", position, range);
            Assert.Equal(bytes.Skip(position).Take(1000), range[..count].ToArray());
        }
    }

    private static async Task OneCreatorWinsAsync(RemoteStore store, ObjectServer server)
    {
        var failures = await Task.WhenAll(Enumerable.Range(0, 6).Select(writer =>
            Call<RemoteFailure?>(done => store.Create("fence/1", new RemoteBytes(new[] { (byte)writer }), done))));

        Assert.Equal(5, failures.Count(failure => failure?.Error == RemoteError.AlreadyExists));
        Assert.Equal([(byte)Array.IndexOf(failures, null)], Assert.Single(await StoredAsync(server, "fence")));
    }

    private static async Task ListsInOrderAsync(RemoteStore store)
    {
        var began = DateTimeOffset.UtcNow;
        string[] keys = ["list/t-1/a", "list/t-1/b", "list/t-1/c", "list/t-10/a", "list/t.x", "list/t/a", "list/t0"];
        foreach (var key in keys.Append("list/u").Append("list/s/t").Reverse())
            Assert.Null(await Call<RemoteFailure?>(done => store.Put(key, OneByte, done)));
        List<RemoteObject> listed = [];
        RemotePage? page = null;
        do
        {
            page = (await Call<RemoteResult<RemotePage>>(done => store.List("list/t", page?.Next, 2, done))).Value;
            Assert.InRange(page.Objects.Count, 0, 2);
            listed.AddRange(page.Objects);
        }
        while (page.Next is not null);

        Assert.Equal(keys.Select(key => new RemoteObject(key, 1)), listed);
        Assert.Null(await store.StoredAtAsync("none/a"));
        if (!store.Url.StartsWith("gs:", StringComparison.Ordinal)) // The stand-in keeps no times.
            Assert.InRange((await store.StoredAtAsync(keys[0]))!.Value, began.AddSeconds(-2), DateTimeOffset.UtcNow);
        Assert.Empty(await new RemoteObjects(store).ListAsync("none/").ToListAsync());
    }

    private static async Task AFailedUploadLeavesNothingAsync(RemoteStore store, ObjectServer server)
    {
        var unreadable = new Generated(1 << 20, (position, bytes) =>
            bytes.Fill(position + bytes.Length < 500_000 ? (byte)1 : throw new IOException("bad sector")));

        var failure = await Call<RemoteFailure?>(done => store.Put("failed/a", unreadable, done));

        Assert.Contains("bad sector", failure?.Message, StringComparison.Ordinal);
        Assert.Empty(await StoredAsync(server, "failed"));
        Assert.Empty(await StoredAsync(server, ".uploads"));
    }

    private static async Task AnOutageIsRetriableAsync(string kind, ObjectServer server)
    {
        await server.KillAsync();
        using var store = RemoteLocation.Parse(UrlOf(kind, server))
            .Open(new RemoteContext { StallTimeout = TimeSpan.FromMilliseconds(300) });
        var read = await Call<RemoteResult<byte[]>>(done => store.Get("fence/1", done));
        var write = await Call<RemoteFailure?>(done => store.Create("fence/1", OneByte, done));

        Assert.Equal(RemoteError.Unavailable, read.Failure?.Error);
        Assert.Equal(RemoteError.Unavailable, write?.Error);
    }

    private static string UrlOf(string kind, ObjectServer server) => server is LocalFiles files
        ? $"file://{Directory.CreateDirectory($"{files.Root}/our/logs").FullName}" : UrlOf(kind, server.Properties);

    internal static string UrlOf(string kind, Dictionary<string, string> ofSink)
    {
        var properties = new Dictionary<string, string>(ofSink);
        properties.Remove("connector.class");
        properties.Remove(kind == "azure" ? "azblob.container.name" : $"{kind}.bucket.name", out var bucket);
        return $"{(kind == "gcs" ? "gs" : kind)}://{bucket}/our/logs?"
            + string.Join('&', properties.Select(it => $"{it.Key}={Uri.EscapeDataString(it.Value)}"));
    }

    private static ValueTask<List<byte[]>> StoredAsync(ObjectServer server, string folder) =>
        server.ReadAsync($"our/logs/{folder}/").Select(it => it.Content).ToListAsync();

    private static Task<T> Call<T>(Action<Action<T>> start)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        start(result.SetResult);
        return result.Task;
    }

    private sealed record Generated(long Length, Action<long, Span<byte>> Fill) : IRemoteContent
    {
        public void Read(long position, Span<byte> destination) => Fill(position, destination);
    }

    /// <summary>Accepts every request, as S3-compatible stores do that predate a header.</summary>
    private sealed class CarelessBucket : FakeCloud
    {
        public List<string> Paths { get; } = [];

        public override Dictionary<string, string> Properties => [];

        protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
        {
            Paths.Add(request.Path);
            return (200, new JsonObject());
        }
    }
}
