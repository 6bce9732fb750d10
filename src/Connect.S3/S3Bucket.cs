using System.Net;
using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.S3;
using Amazon.S3.Model;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Io.Http;

namespace Millrace.Connect.S3;

/// <summary>
/// Uploads objects to one bucket. The SDK does not retry: a failure becomes a <see cref="SinkUnavailableException"/>
/// or a <see cref="ConnectorException"/>, and the runtime decides.
/// </summary>
public sealed class S3Bucket : IDisposable
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(5);

    private readonly S3Settings _settings;
    private readonly Connections _connections;
    private readonly AmazonS3Client _first;

    /// <summary>The client for the region that the store has named; null if it has named none.</summary>
    private AmazonS3Client? _moved;

    public S3Bucket(S3Settings settings, HttpFactory http)
    {
        _settings = settings;
        _connections = new Connections(http);
        _first = Connect(settings);
    }

    /// <summary>Uploads the stream from its position, in one request. It stays open.</summary>
    public Task PutAsync(string key, Stream content, CancellationToken cancellation)
    {
        var start = content.Position;
        return CallAsync(client =>
        {
            content.Position = start;
            return client.PutObjectAsync(Upload(key, content), cancellation);
        }, cancellation);
    }

    /// <summary>Writes an object if it still has an ETag. Returns the new ETag; null if it has another.</summary>
    /// <param name="etag">Null if the object must not exist.</param>
    public Task<string?> ReplaceAsync(string key, byte[] content, string? etag, CancellationToken cancellation) =>
        CallAsync<string?>(async client =>
        {
            using var stream = new MemoryStream(content);
            var request = Upload(key, stream);
            (request.IfMatch, request.IfNoneMatch) = (etag, etag is null ? "*" : null);
            try
            {
                return (await client.PutObjectAsync(request, cancellation)).ETag;
            }
            catch (AmazonS3Exception e) when (e.ErrorCode is "PreconditionFailed" or "NoSuchKey")
            {
                return null;
            }
        }, cancellation);

    /// <summary>Returns an object with its ETag; null if there is none.</summary>
    public Task<(byte[] Content, string Version)?> GetAsync(string key, CancellationToken cancellation) =>
        CallAsync<(byte[] Content, string Version)?>(async client =>
        {
            try
            {
                using var response = await client.GetObjectAsync(_settings.Bucket, key, cancellation);
                using var content = new MemoryStream();
                await response.ResponseStream.CopyToAsync(content, cancellation);
                return (content.ToArray(), response.ETag);
            }
            catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
            {
                return null;
            }
        }, cancellation);

    public Task DeleteAsync(string key, CancellationToken cancellation) =>
        CallAsync(client => client.DeleteObjectAsync(_settings.Bucket, key, cancellation), cancellation);

    /// <summary>Checks that the bucket exists and that the credentials may list the prefix.</summary>
    public Task CheckAsync(string prefix, CancellationToken cancellation) => CallAsync(
        client => client.ListObjectsV2Async(
            new ListObjectsV2Request { BucketName = _settings.Bucket, Prefix = prefix, MaxKeys = 1 }, cancellation),
        cancellation);

    public void Dispose()
    {
        _first.Dispose();
        _moved?.Dispose();
    }

    private AmazonS3Client Connect(S3Settings settings)
    {
        var config = new AmazonS3Config { MaxErrorRetry = 0, Timeout = RequestTimeout };
        config.HttpClientFactory = _connections;
        if (settings.Endpoint.Length > 0)
            (config.ServiceURL, config.AuthenticationRegion, config.ForcePathStyle) =
                (settings.Endpoint, settings.Region, true);
        else
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(settings.Region);
        if (!settings.SendsChecksums)
            (config.RequestChecksumCalculation, config.ResponseChecksumValidation) =
                (RequestChecksumCalculation.WHEN_REQUIRED, ResponseChecksumValidation.WHEN_REQUIRED);
        return settings.AccessKey.Length == 0 ? new AmazonS3Client(config)
            : settings.SessionToken.Length == 0 ? new AmazonS3Client(settings.AccessKey, settings.SecretKey, config)
            : new AmazonS3Client(settings.AccessKey, settings.SecretKey, settings.SessionToken, config);
    }

    /// <summary>S3 names the bucket's region when it refuses a request that was sent to another.</summary>
    private static string? RegionIn(AmazonServiceException refusal) =>
        (refusal.InnerException as HttpErrorResponseException)?.Response.GetHeaderValue("x-amz-bucket-region")
            is { Length: > 0 } region && region.All(c => char.IsAsciiLetterOrDigit(c) || c == '-') ? region : null;

    private PutObjectRequest Upload(string key, Stream content) => new()
    {
        BucketName = _settings.Bucket,
        Key = key,
        InputStream = content,
        AutoCloseStream = false,
        AutoResetStreamPosition = false,
        ServerSideEncryptionMethod = _settings.Encryption.Length > 0 ? new(_settings.Encryption) : null,
        ServerSideEncryptionKeyManagementServiceKeyId = _settings.KmsKey.Length > 0 ? _settings.KmsKey : null,
        CannedACL = _settings.Acl.Length > 0 ? new(_settings.Acl) : null,
    };

    private async Task<T> InRegionAsync<T>(Func<AmazonS3Client, Task<T>> request)
    {
        try
        {
            return await request(_moved ?? _first);
        }
        catch (AmazonServiceException e)
            when (_settings.FindsRegion && RegionIn(e) is { } region && region != _settings.Region)
        {
            var moved = Connect(_settings with { Region = region });
            if (Interlocked.CompareExchange(ref _moved, moved, null) is not null)
                moved.Dispose();
            return await request(_moved);
        }
    }

    private async Task<T> CallAsync<T>(Func<AmazonS3Client, Task<T>> request, CancellationToken cancellation)
    {
        try
        {
            return await InRegionAsync(request);
        }
        catch (AmazonServiceException e) when (e.StatusCode is >= HttpStatusCode.MultipleChoices
            and < HttpStatusCode.InternalServerError
            and not (HttpStatusCode.RequestTimeout or HttpStatusCode.Conflict or HttpStatusCode.TooManyRequests)
            && e.ErrorCode is not ("RequestTimeout" or "ExpiredToken" or "BadDigest")
            && e.ErrorCode?.Contains("Throttl", StringComparison.Ordinal) != true)
        {
            throw new ConnectorException(
                $"{_settings} refused a request: {e.Message} ({e.ErrorCode})", _settings.Remedy, e);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && e is AmazonServiceException
            or AmazonClientException or HttpRequestException or IOException or OperationCanceledException)
        {
            throw new SinkUnavailableException($"{_settings} is not available: {e.Message}", e);
        }
    }

    /// <summary>Applies connector.allowed.hosts to every connection, also to one that a catalog names.</summary>
    private sealed class Connections(HttpFactory http) : HttpClientFactory
    {
        private static readonly HttpOptions Options = new() { Timeout = RequestTimeout };

        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => http.CreateShared(Options);
    }
}
