using System.Net;
using Azure;
using Azure.Core.Pipeline;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>A container of Azure Blob Storage.</summary>
public sealed class AzureStore : IObjectStore
{
    private readonly IStoreContext _context;
    private readonly HttpClient _http;
    private readonly HttpClientTransport _transport;
    private readonly BlobContainerClient _container;

    /// <param name="key">The account's key; empty if there is a shared access signature.</param>
    public AzureStore(Uri container, string account, string key, string signature, IStoreContext context)
    {
        _context = context;
        _http = context.Http.Create(HttpOptions.OfSdk);
        var options = new BlobClientOptions(BlobClientOptions.ServiceVersion.V2024_08_04)
        {
            Transport = _transport = new HttpClientTransport(_http),
            Retry = { MaxRetries = 0, NetworkTimeout = context.RequestTimeout },
        };
        _container = key.Length > 0 ? new(container, new StorageSharedKeyCredential(account, key), options)
            : new(container, new AzureSasCredential(signature), options);
    }

    public Task CheckAsync(string prefix, CancellationToken cancellation) => ListAsync(prefix, null, 1, cancellation);

    public Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation) => CallAsync(
        () => Blob(key).UploadAsync(new BinaryData(content.AsMemory()), overwrite: true, cancellation), cancellation);

    public Task DeleteAsync(string key, CancellationToken cancellation) =>
        CallAsync(() => Blob(key).DeleteIfExistsAsync(cancellationToken: cancellation), cancellation);

    public Task<(byte[] Content, string Version)?> ReadAsync(string key, CancellationToken cancellation) =>
        CallAsync<(byte[] Content, string Version)?>(async () =>
        {
            var blob = (await Blob(key).DownloadContentAsync(cancellation)).Value;
            return (blob.Content.ToArray(), blob.Details.ETag.ToString("H"));
        }, cancellation, "BlobNotFound");

    public Task<string?> ReplaceAsync(string key, byte[] content, string? version, CancellationToken cancellation)
    {
        var options = new BlobUploadOptions
        {
            Conditions = version is null ? new() { IfNoneMatch = ETag.All } : new() { IfMatch = new ETag(version) },
        };
        return CallAsync(
            async () => (await Blob(key).UploadAsync(new BinaryData(content), options, cancellation))
                .Value.ETag.ToString("H"),
            cancellation, "BlobAlreadyExists", "ConditionNotMet");
    }

    /// <summary>Uploads in one request, because the uncommitted blocks of two writers would discard each other.
    /// </summary>
    public async Task<bool> UploadAsync(string key, Stream content, bool overwrite, CancellationToken cancellation)
    {
        var options = new BlobUploadOptions
        {
            Conditions = overwrite ? null : new() { IfNoneMatch = ETag.All },
            TransferOptions = new() { InitialTransferSize = content.Length + 1 },
            TransferValidation = new() { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 },
        };
        return await CallAsync(() => Blob(key).UploadAsync(content, options, cancellation),
            cancellation, "BlobAlreadyExists", "ConditionNotMet") is not null;
    }

    public Task<int?> ReadRangeAsync(
        string key, long position, ArraySegment<byte> destination, CancellationToken cancellation) =>
        CallAsync<int?>(async () =>
        {
            var options = new BlobDownloadOptions { Range = new HttpRange(position, destination.Count) };
            try
            {
                using var blob = (await Blob(key).DownloadStreamingAsync(options, cancellation)).Value;
                return await blob.Content.ReadAtLeastAsync(
                    destination, destination.Count, throwOnEndOfStream: false, cancellation);
            }
            catch (RequestFailedException e) when (e.Status == (int)HttpStatusCode.RequestedRangeNotSatisfiable)
            {
                return 0;
            }
        }, cancellation, "BlobNotFound");

    public async Task<ObjectPage> ListAsync(string prefix, string? page, int limit, CancellationToken cancellation)
    {
        var blobs = _container.GetBlobsAsync(BlobTraits.None, BlobStates.None, prefix, cancellation);
        var listed = await CallAsync(() => blobs.AsPages(page, limit).FirstAsync(cancellation).AsTask(), cancellation);
        return new(
            [.. listed!.Values.Select(it => (it.Name, it.Properties.ContentLength ?? 0))], listed.ContinuationToken);
    }

    public void Dispose()
    {
        _transport.Dispose();
        _http.Dispose();
    }

    private BlobClient Blob(string key) => _container.GetBlobClient(key);

    /// <param name="expected">The error codes for which the result is null.</param>
    private async Task<T?> CallAsync<T>(Func<Task<T>> request, CancellationToken cancellation, params string[] expected)
    {
        try
        {
            return await request();
        }
        catch (RequestFailedException e) when (expected.Contains(e.ErrorCode))
        {
            return default;
        }
        catch (RequestFailedException e) when (e.Status is >= 300 and < 500 and not (408 or 429))
        {
            // The service's message can quote the string that was signed.
            throw _context.Refused($"container {_container.Name} refused a request: {e.Status} {e.ErrorCode}",
                "check azblob.container.name, azblob.account.name, and the key or the signature's permissions");
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested
            && e is RequestFailedException or AggregateException or OperationCanceledException)
        {
            throw _context.Unavailable(
                $"container {_container.Name} is not available: {e.Message.Split('\n')[0]}", e);
        }
    }
}
