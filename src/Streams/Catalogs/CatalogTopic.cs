using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Schemas.Lookup;
using Millrace.Streams.Inputs;

namespace Millrace.Streams.Catalogs;

/// <summary>
/// The catalog in its compacted topic. All nodes write with one transactional id, which serves as a lock: a change
/// opens the producer, reads to the end and commits, and fails if another node has opened it meanwhile. Thread-safe.
/// </summary>
public sealed class CatalogTopic(RequestRouter router, RegistrySource registry,
    Func<string, Planning.TopicSource?> sourceOf, Action<Notice> log)
    : IDisposable
{
    public const string Name = "millrace-sql-catalog";

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    private readonly SemaphoreSlim _reading = new(1), _writing = new(1);
    private long? _next;

    /// <summary>The catalog as it was last read.</summary>
    public Catalog Current { get; private set; } =
        new(Catalog.Empty.Entries) { Registry = registry, SourceOf = sourceOf };

    public bool IsLoaded => _next is not null;

    public async Task<Catalog> RefreshAsync(CancellationToken cancellation)
    {
        await _reading.WaitAsync(cancellation);
        try
        {
            var (catalog, start) = (Current, _next ?? 0);
            var end = (await router.OffsetsAsync(Name, OffsetSpec.LastStable, cancellation)).GetValueOrDefault(0);
            await router.ReadAsync(Name, start, end, (in record) =>
            {
                var entry = record.HasValue ? JsonSerializer.Deserialize<CatalogEntry>(record.Value, Json) : null;
                catalog = catalog.With(Encoding.UTF8.GetString(record.Key), entry);
            }, cancellation);
            (Current, _next) = (catalog, Math.Max(start, end));
            return catalog;
        }
        finally
        {
            _reading.Release();
        }
    }

    /// <summary>
    /// Stores what a function makes of the latest catalog. The function may be called more than once.
    /// </summary>
    public async Task<Catalog> ChangeAsync(Func<Catalog, Task<Catalog>> change, CancellationToken cancellation)
    {
        await _writing.WaitAsync(cancellation);
        try
        {
            if (!(_next > 0))
                await router.CreateTopicAsync(Name, isCompacted: true, cancellation);
            for (var backoff = new Backoff(router.Settings, router.Settings.ApiTimeout); ;)
            {
                try
                {
                    return await TryChangeAsync(change, cancellation);
                }
                catch (ClusterException e) when (!backoff.IsExpired
                    && e.Code is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch)
                {
                    await backoff.WaitAsync(cancellation);
                }
            }
        }
        finally
        {
            _writing.Release();
        }
    }

    public void Dispose()
    {
        _reading.Dispose();
        _writing.Dispose();
    }

    private async Task<Catalog> TryChangeAsync(Func<Catalog, Task<Catalog>> change, CancellationToken cancellation)
    {
        using var producer = new TransactionalProducer(
            router, new ProducerOptions(Name, TimeSpan.FromSeconds(30)), log);
        await Topics.Blocking(() => producer.Open(cancellation));
        await router.AwaitTopicAsync(Name, cancellation);
        await router.AwaitEndAsync(Name, cancellation);
        var before = await RefreshAsync(cancellation);
        var after = await change(before);

        // A commit that is cancelled half way would leave the caller unsure of its outcome.
        await Topics.Blocking(() =>
        {
            foreach (var name in before.Entries.Keys.Union(after.Entries.Keys))
            {
                var entry = after.Entries.GetValueOrDefault(name);
                if (entry == before.Entries.GetValueOrDefault(name))
                    continue;
                var value = entry is null ? [] : JsonSerializer.SerializeToUtf8Bytes(entry, Json);
                producer.Write(Name, Encoding.UTF8.GetBytes(name), value, CancellationToken.None);
            }
            producer.Commit(CancellationToken.None);
        });
        await router.AwaitMarkersAsync(Name, CancellationToken.None);
        return await RefreshAsync(CancellationToken.None);
    }
}
