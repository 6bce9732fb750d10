using System.Net;
using Azure;
using Azure.Core.Pipeline;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>A container of Azure Blob Storage.</summary>
internal sealed class AzureStore : IObjectStore
{
    private const string EntraScope = "https://storage.azure.com/.default";

    private readonly IStoreContext _context;
    private readonly HttpClient _http;
    private readonly HttpClientTransport _transport;
    private readonly BlobContainerClient _container;

    public AzureStore(SettingValues config, IStoreContext context)
    {
        _context = context;
        _http = StoreTrust.ClientOf(StoreTrust.Of(config), context);
        var options = new BlobClientOptions(BlobClientOptions.ServiceVersion.V2024_08_04)
        {
            Transport = _transport = new HttpClientTransport(_http),
            Retry = { MaxRetries = 0, NetworkTimeout = Timeout.InfiniteTimeSpan },
        };
        var container = AzureKind.ContainerOf(config);
        if (AzureKind.EntraOf(config, context) is { } login)
            _container = new(container, EntraTokens.Of(login, config[AzureKind.Secret], EntraScope), options);
        else if (config[AzureKind.AccountKey] is { Length: > 0 } key)
            _container = new(container, new StorageSharedKeyCredential(config[AzureKind.AccountName], key), options);
        else
            _container = new(container, new AzureSasCredential(config[AzureKind.SasToken]), options);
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

    public Task<DateTimeOffset?> StoredAtAsync(string key, CancellationToken cancellation) =>
        CallAsync<DateTimeOffset?>(
            async () => (await Blob(key).GetPropertiesAsync(cancellationToken: cancellation)).Value.LastModified,
            cancellation, "BlobNotFound");

    public async Task<ObjectPage> ListAsync(string prefix, string? page, int limit, CancellationToken cancellation)
    {
        var blobs = _container.GetBlobsAsync(BlobTraits.Metadata, BlobStates.None, prefix, cancellation);
        var listed = await CallAsync(() => blobs.AsPages(page, limit).FirstAsync(cancellation).AsTask(), cancellation);
        var objects = listed!.Values.Where(it => !IsDirectory(it));
        return new([.. objects.Select(it => (it.Name, it.Properties.ContentLength ?? 0))], listed.ContinuationToken);
    }

    public override string ToString() => $"container {_container.Name}";

    public void Dispose()
    {
        _transport.Dispose();
        _http.Dispose();
    }

    /// <summary>An account with a hierarchical namespace lists its directories as empty blobs.</summary>
    private static bool IsDirectory(BlobItem blob) =>
        blob.Metadata is { } metadata && metadata.TryGetValue("hdi_isfolder", out var value) && value == "true";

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
            throw _context.Refused($"{this} refused a request: {e.Status} {e.ErrorCode}",
                "check azblob.container.name, azblob.account.name, and the login and its permissions");
        }
        catch (TokenException e) when (!e.IsTransient)
        {
            throw _context.Refused($"there is no token for {this}: {e.Message}", "check the azblob.auth.* properties");
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested
            && (e is RequestFailedException or AuthenticationFailedException || TransientStoreException.IsOfNetwork(e)))
        {
            throw new TransientStoreException($"{this}", e);
        }
    }
}
