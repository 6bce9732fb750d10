using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using Google;
using Google.Apis.Auth.OAuth2;
using Google.Apis.Auth.OAuth2.Responses;
using Google.Cloud.Storage.V1;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>A bucket of Google Cloud Storage.</summary>
/// <param name="isLimited">Whether the service is known to allow only one write of an object in a second.</param>
public sealed class GcsStore(StorageClient client, string bucket, bool isLimited, IStoreContext context) : IObjectStore
{
    public const string KeyRemedy = "give a service account's JSON key as gcs.credentials.json or gcs.credentials.path";
    private const string ContentType = "application/octet-stream";
    private const int DownloadChunkBytes = 64 << 10;
    private static readonly TimeSpan WriteInterval = TimeSpan.FromSeconds(1);
    private readonly ConcurrentDictionary<string, long> _replacedAt = [];
    private bool _isLimited = isLimited;

    /// <param name="endpoint">Empty for Google's.</param>
    /// <param name="key">Null for Application Default Credentials.</param>
    public static async Task<IObjectStore> OpenAsync(
        string bucket, string endpoint, GoogleKey? key, IStoreContext context, CancellationToken cancellation)
    {
        var builder = new StorageClientBuilder
        {
            GoogleCredential = key?.Credential(context.Http).ToGoogleCredential()
                ?? await DefaultAsync(context, cancellation),
            HttpClientFactory = GoogleKey.ClientsOf(context.Http),
            BaseUri = endpoint.Length > 0 ? endpoint.TrimEnd('/') + "/storage/v1/" : null,
        };
        var client = await builder.BuildAsync(cancellation);
        return new RetryingStore(new GcsStore(client, bucket, isLimited: endpoint.Length == 0, context), context);
    }

    public Task CheckAsync(string prefix, CancellationToken cancellation) => ListAsync(prefix, null, 1, cancellation);

    public Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation) =>
        CallAsync(() => WriteAsync(key, content, null, cancellation), cancellation);

    public Task DeleteAsync(string key, CancellationToken cancellation) => CallAsync(async () =>
    {
        await client.DeleteObjectAsync(bucket, key, cancellationToken: cancellation);
        return true;
    }, cancellation, expected: 404);

    /// <summary>If the object changes between the two requests, the version is the older, so a replace fails.</summary>
    public Task<(byte[] Content, string Version)?> ReadAsync(string key, CancellationToken cancellation) =>
        CallAsync<(byte[] Content, string Version)?>(async () =>
        {
            var options = new GetObjectOptions { RetryOptions = RetryOptions.Never };
            var found = await client.GetObjectAsync(bucket, key, options, cancellation);
            using var content = new MemoryStream();
            await client.DownloadObjectAsync(bucket, key, content, cancellationToken: cancellation);
            return (content.ToArray(), $"{found.Generation}");
        }, cancellation, expected: 404);

    /// <summary>Waits until the object may be written again.</summary>
    public Task<string?> ReplaceAsync(string key, byte[] content, string? version, CancellationToken cancellation) =>
        CallAsync(async () =>
        {
            if (_isLimited && _replacedAt.TryGetValue(key, out var last)
                && WriteInterval - Stopwatch.GetElapsedTime(last) is { Ticks: > 0 } rest)
                await Task.Delay(rest, cancellation);
            try
            {
                return await WriteAsync(
                    key, content, long.Parse(version ?? "0", CultureInfo.InvariantCulture), cancellation);
            }
            catch (GoogleApiException e) when (e.HttpStatusCode == HttpStatusCode.TooManyRequests)
            {
                _isLimited = true;
                throw;
            }
            finally
            {
                _replacedAt[key] = Stopwatch.GetTimestamp();
            }
        }, cancellation, expected: 412);

    /// <summary>The SDK computes the CRC32C checksum while it uploads, and fails unless the service's is equal.
    /// </summary>
    public async Task<bool> UploadAsync(string key, Stream content, bool overwrite, CancellationToken cancellation)
    {
        var options = new UploadObjectOptions { IfGenerationMatch = overwrite ? null : 0 };
        return await CallAsync(() => client.UploadObjectAsync(bucket, key, ContentType, content, options, cancellation),
            cancellation, expected: 412) is not null;
    }

    public Task<int?> ReadRangeAsync(
        string key, long position, ArraySegment<byte> destination, CancellationToken cancellation) =>
        CallAsync<int?>(async () =>
        {
            using var content = new MemoryStream(destination.Array!, destination.Offset, destination.Count);
            var options = new DownloadObjectOptions
            {
                Range = new(position, position + destination.Count - 1),
                ChunkSize = DownloadChunkBytes,
                DownloadValidationMode = DownloadValidationMode.Never, // the checksum is of the whole object
            };
            try
            {
                await client.DownloadObjectAsync(bucket, key, content, options, cancellation);
                return (int)content.Position;
            }
            catch (GoogleApiException e) when (e.HttpStatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
            {
                return 0;
            }
        }, cancellation, expected: 404);

    public Task<DateTimeOffset?> StoredAtAsync(string key, CancellationToken cancellation) => CallAsync(async () =>
    {
        var options = new GetObjectOptions { RetryOptions = RetryOptions.Never };
        return (await client.GetObjectAsync(bucket, key, options, cancellation)).TimeCreatedDateTimeOffset;
    }, cancellation, expected: 404);

    public async Task<ObjectPage> ListAsync(string prefix, string? page, int limit, CancellationToken cancellation)
    {
        var options = new ListObjectsOptions { PageToken = page, RetryOptions = RetryOptions.Never };
        var listed = (await CallAsync(
            () => client.ListObjectsAsync(bucket, prefix, options).ReadPageAsync(limit, cancellation), cancellation))!;
        return new([.. listed.Select(it => (it.Name, (long)(it.Size ?? 0)))], listed.NextPageToken);
    }

    public override string ToString() => $"gs://{bucket}";

    public void Dispose() => client.Dispose();

    private static async Task<GoogleCredential> DefaultAsync(IStoreContext context, CancellationToken cancellation)
    {
        try
        {
            return await GoogleCredential.GetApplicationDefaultAsync(cancellation);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The parser's message can quote a key.
            throw context.Refused("there are no Application Default Credentials", KeyRemedy);
        }
    }

    private async Task<string> WriteAsync(
        string key, ArraySegment<byte> content, long? generation, CancellationToken cancellation)
    {
        using var stream = new MemoryStream(content.Array!, content.Offset, content.Count);
        var stored = await client.UploadObjectAsync(
            bucket, key, ContentType, stream, new() { IfGenerationMatch = generation }, cancellation);
        return $"{stored.Generation}";
    }

    /// <param name="expected">The status for which the result is null.</param>
    private async Task<T?> CallAsync<T>(Func<Task<T>> request, CancellationToken cancellation, int expected = -1)
    {
        try
        {
            return await request();
        }
        catch (GoogleApiException e) when ((int)e.HttpStatusCode == expected)
        {
            // A missing bucket has the same status and reason. Messages may change, so a list decides in doubt.
            if (expected == 404 && !e.Message.Contains("No such object", StringComparison.Ordinal))
                await CheckAsync("", cancellation);
            return default;
        }
        catch (Exception e) when ((int?)((e as GoogleApiException)?.HttpStatusCode
            ?? (e as TokenResponseException)?.StatusCode) is >= 400 and < 500 and not (408 or 410 or 429))
        {
            throw context.Refused($"{this} refused a request: {e.Message}",
                "check gcs.bucket.name, the key, and that its account has the role Storage Object User", e);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested
            && (e is GoogleApiException or TokenResponseException || TransientStoreException.IsOfNetwork(e)))
        {
            throw new TransientStoreException($"{this}", e);
        }
    }
}
