using System.Text;
using Millrace.Core.Tiering;
using Millrace.Integration.Commands;
using Millrace.Integration.Sinks.Objects;
using Millrace.ObjectStores;
using Millrace.Shared;
using Millrace.Tiering;

namespace Millrace.Integration.Tiering;

/// <summary>MinIO and Azurite behind a proxy that injects errors, delays and cut responses.</summary>
public sealed class FaultyStoreTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("s3")]
    [InlineData("azure")]
    public async Task EveryCallHasItsTrueOutcomeAfterEveryFault(string kind)
    {
        await using var server = await ObjectServer.StartAsync(kind);
        await using var proxy = new StoreProxy(server);
        await proxy.StartAsync();
        using var store = await OpenAsync(kind, proxy, RemoteContext.Instance);

        foreach (var fault in (StoreFault[])[StoreFault.Throttled, StoreFault.Failed, StoreFault.Reset, StoreFault.Cut])
        {
            proxy.Faults = StoreProxy.Once(() => fault);
            await CallEachAsync(store, $"{fault}/");
            Assert.Equal(["created", "second"], await server.ReadAsync($"{fault}/")
                .Select(it => Encoding.UTF8.GetString(it.Content)).ToListAsync(Cancellation));
        }
        await AStalledResponseIsAbandonedAsync(kind, proxy);
    }

    [Fact]
    public async Task AServerIsBackedUpAndRestoredThroughSeededFaults()
    {
        await using var server = await ObjectServer.StartAsync("s3");
        await using var proxy = new StoreProxy(server) { Faults = StoreProxy.Seeded(1) };
        await proxy.StartAsync();
        var (url, data) = (RemoteStoreContract.UrlOf("s3", proxy.Properties), $"{server.Scratch.FullName}/data");
        await using var lost = await TieredTopic.StartServer(url);
        var topic = new TieredTopic("t", lost.Bootstrap, () => lost.Errors);
        await topic.Create();
        await topic.Write(20);
        await InProcess.Run("", "backup", "now", "--http", lost.Http);
        await lost.Terminate();

        proxy.Faults = StoreProxy.Seeded(2);
        await InProcess.Run("", "restore", url, "--data", data);
        await InProcess.Run("", "log", "verify", url);

        await using var restored = await MillraceServer.StartIn(
            data, [.. TieredTopic.Settings(url).SelectMany(setting => new[] { "--set", setting })]);
        Assert.Equal(topic.Committed, new TieredTopic("t", restored.Bootstrap, () => restored.Errors).Read());
    }

    private static async Task CallEachAsync(IObjectStore store, string folder)
    {
        var (fence, state, range) = (folder + "fence", folder + "state", new byte[9]);
        using var created = new MemoryStream("created"u8.ToArray());
        using var rival = new MemoryStream("rival"u8.ToArray());
        Assert.Null(await store.ReadAsync(folder + "absent", Cancellation));
        Assert.True(await store.UploadAsync(fence, created, overwrite: false, Cancellation));
        Assert.False(await store.UploadAsync(fence, rival, overwrite: false, Cancellation));
        Assert.Equal(5, await store.ReadRangeAsync(fence, 2, range, Cancellation));
        Assert.Equal("eated"u8.ToArray(), range[..5]);
        Assert.Equal(0, await store.ReadRangeAsync(fence, 20, range, Cancellation));

        var first = await store.ReplaceAsync(state, "first"u8.ToArray(), null, Cancellation);
        var second = await store.ReplaceAsync(state, "second"u8.ToArray(), first, Cancellation);
        Assert.Null(await store.ReplaceAsync(state, "stale"u8.ToArray(), first, Cancellation));
        Assert.Equal(second, (await store.ReadAsync(state, Cancellation))?.Version);

        await store.PutAsync(folder + "x", range, Cancellation);
        var listed = await store.ListAsync(folder, null, 10, Cancellation);
        Assert.Equal([fence, state, folder + "x"], listed.Objects.Select(it => it.Key));
        await store.DeleteAsync(folder + "x", Cancellation);
    }

    /// <summary>Every response stalls, so the outcome does not depend on the machine's speed.</summary>
    private static async Task AStalledResponseIsAbandonedAsync(string kind, StoreProxy proxy)
    {
        using var store = await OpenAsync(kind, proxy, new() { StallTimeout = TimeSpan.FromMilliseconds(400) });
        proxy.Faults = _ => StoreFault.Stalled;

        var failure = await Assert.ThrowsAsync<RemoteStoreException>(() => store.ReadAsync("Cut/state", Cancellation));
        await Assert.ThrowsAsync<RemoteStoreException>(() => store.ListAsync("", null, 10, Cancellation));
        await Assert.ThrowsAsync<RemoteStoreException>(() => store.ReadAsync("absent", Cancellation));

        Assert.Contains("no progress", failure.Message, StringComparison.Ordinal);
        Assert.Equal(RemoteError.Unavailable, failure.Error);
    }

    private static Task<IObjectStore> OpenAsync(string kind, StoreProxy proxy, RemoteContext context)
    {
        StoreKind service = kind == "s3" ? new S3Kind() : new AzureKind();
        var location = RemoteLocation.Parse(RemoteStoreContract.UrlOf(kind, proxy.Properties));
        return service.OpenAsync(location, [], context, Cancellation);
    }
}
