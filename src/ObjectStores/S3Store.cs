using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.S3;
using Amazon.S3.Model;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;
using Millrace.Protocol.Records;

namespace Millrace.ObjectStores;

/// <summary>A bucket of Amazon S3 or of a compatible store.</summary>
public sealed class S3Store : IObjectStore
{
    /// <summary>The SDK copies an upload to the socket in pieces of this size, each with a system call.</summary>
    private const int SendBufferBytes = 128 << 10;
    private const string CaBundle = "AWS_CA_BUNDLE";

    private readonly IStoreContext _context;
    private readonly S3Settings _settings;
    private readonly HttpClient _http;
    private readonly AmazonS3Client _first;

    /// <summary>The client for the region that the store has named; null if it has named none.</summary>
    private AmazonS3Client? _moved;

    /// <summary>Whether the store takes an ETag only without its quotation marks, as some of Ceph do.</summary>
    private volatile bool _takesBareETags;

    private S3Store(S3Settings settings, IStoreContext context)
    {
        _context = context;
        _settings = settings;
        _http = StoreTrust.ClientOf(settings.Truststore ?? WorkerTruststore, context);
        _first = Connect(settings);
    }

    private static Truststore? WorkerTruststore => Environment.GetEnvironmentVariable(CaBundle) is { Length: > 0 } file
        ? new Truststore(new TlsSetting(CaBundle, file)) { KeepsSystem = true } : null;

    public static IObjectStore Open(S3Settings settings, IStoreContext context) =>
        new RetryingStore(new S3Store(settings, context), context);

    public async Task PutAsync(string key, ArraySegment<byte> content, CancellationToken cancellation)
    {
        using var stream = new MemoryStream(content.Array!, content.Offset, content.Count);
        await SendAsync(await UploadOfAsync(key, stream, cancellation), cancellation);
    }

    /// <summary>Uploads in one request, so that an interrupted upload leaves no parts in the bucket.</summary>
    public async Task<bool> UploadAsync(string key, Stream content, bool overwrite, CancellationToken cancellation)
    {
        var request = await UploadOfAsync(key, content, cancellation);
        request.IfNoneMatch = overwrite ? null : "*";
        var stored = await SendAsync(request, cancellation);
        if (stored is not null && request.ChecksumCRC32C is { } crc && stored.ChecksumCRC32C != crc)
            throw _context.Refused($"{_settings} did not confirm the CRC32C checksum of {key}",
                $"set {S3Properties.ChecksumsEnabled}=false, so that it verifies Content-MD5 instead");
        return stored is not null;
    }

    public Task<int?> ReadRangeAsync(
        string key, long position, ArraySegment<byte> destination, CancellationToken cancellation) =>
        CallAsync<int?>(async client =>
        {
            var range = new ByteRange(position, position + destination.Count - 1);
            try
            {
                using var response = await client.GetObjectAsync(
                    new GetObjectRequest { BucketName = _settings.Bucket, Key = key, ByteRange = range }, cancellation);
                return await response.ResponseStream.ReadAtLeastAsync(
                    destination, destination.Count, throwOnEndOfStream: false, cancellation);
            }
            catch (AmazonS3Exception e) when (e.ErrorCode is "NoSuchKey" or "InvalidRange")
            {
                return e.ErrorCode == "NoSuchKey" ? null : 0;
            }
        }, cancellation);

    public async Task<DateTimeOffset?> StoredAtAsync(string key, CancellationToken cancellation)
    {
        var listed = await CallAsync(client => client.ListObjectsV2Async(
            new() { BucketName = _settings.Bucket, Prefix = key, MaxKeys = 1 }, cancellation), cancellation);
        return listed.S3Objects?.Find(it => it.Key == key)?.LastModified?.ToUniversalTime();
    }

    public async Task<ObjectPage> ListAsync(string prefix, string? page, int limit, CancellationToken cancellation)
    {
        var listed = await CallAsync(client => client.ListObjectsV2Async(
            new() { BucketName = _settings.Bucket, Prefix = prefix, ContinuationToken = page, MaxKeys = limit },
            cancellation), cancellation);
        return new([.. (listed.S3Objects ?? []).Select(it => (it.Key, it.Size ?? 0))], listed.NextContinuationToken);
    }

    /// <summary>Writes an object if it still has an ETag. Returns the new ETag; null if it has another.</summary>
    /// <param name="etag">Null if the object must not exist.</param>
    public async Task<string?> ReplaceAsync(string key, byte[] content, string? etag, CancellationToken cancellation)
    {
        var isBare = _takesBareETags;
        var written = await WriteAsync(isBare ? etag?.Trim('"') : etag);
        if (written is not null || etag is null || isBare || (await ReadAsync(key, cancellation))?.Version != etag)
            return written;

        // The store has refused the ETag that the object has.
        written = await WriteAsync(etag.Trim('"'));
        if (written is not null)
            _takesBareETags = true;
        return written;

        async Task<string?> WriteAsync(string? match)
        {
            using var stream = new MemoryStream(content);
            var request = await UploadOfAsync(key, stream, cancellation);
            (request.IfMatch, request.IfNoneMatch) = (match, match is null ? "*" : null);
            return (await SendAsync(request, cancellation))?.ETag;
        }
    }

    /// <summary>Returns an object with its ETag; null if there is none.</summary>
    public Task<(byte[] Content, string Version)?> ReadAsync(string key, CancellationToken cancellation) =>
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
    public Task CheckAsync(string prefix, CancellationToken cancellation) => ListAsync(prefix, null, 1, cancellation);

    public override string ToString() => $"{_settings}";

    public void Dispose()
    {
        _first.Dispose();
        _moved?.Dispose();
        _http.Dispose();
    }

    /// <summary>The SDK computes this checksum only with a native extension.</summary>
    private static string Crc32COf(Stream content)
    {
        var buffer = new byte[64 << 10];
        uint crc = 0;
        while (content.Read(buffer) is > 0 and var count)
            crc = Crc32C.Append(crc, buffer.AsSpan(0, count));
        BinaryPrimitives.WriteUInt32BigEndian(buffer, crc);
        return Convert.ToBase64String(buffer, 0, sizeof(uint));
    }

    private AmazonS3Client Connect(S3Settings settings)
    {
        var config = new AmazonS3Config { MaxErrorRetry = 0 };
        config.HttpClientFactory = new Connections(_http);
        config.BufferSize = SendBufferBytes;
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

    [SuppressMessage("Security", "CA5351", Justification = "Content-MD5 is the checksum that every store verifies.")]
    private async Task<PutObjectRequest> UploadOfAsync(string key, Stream content, CancellationToken token) => new()
    {
        BucketName = _settings.Bucket,
        Key = key,
        InputStream = content,
        AutoCloseStream = false,
        AutoResetStreamPosition = false,
        ServerSideEncryptionMethod = _settings.Encryption.Length > 0 ? new(_settings.Encryption) : null,
        ServerSideEncryptionKeyManagementServiceKeyId = _settings.KmsKey.Length > 0 ? _settings.KmsKey : null,
        CannedACL = _settings.Acl.Length > 0 ? new(_settings.Acl) : null,
        ChecksumCRC32C = _settings.SendsChecksums ? Crc32COf(content) : null,
        MD5Digest = _settings.SendsChecksums ? null : Convert.ToBase64String(await MD5.HashDataAsync(content, token)),

        // Under TLS, the signed checksum protects the body without signed chunks, which Cloudflare's R2 refuses.
        DisablePayloadSigning = !_settings.Endpoint.StartsWith("http:", StringComparison.OrdinalIgnoreCase),
    };

    /// <summary>Returns null if the request has a condition that does not hold.</summary>
    private Task<PutObjectResponse?> SendAsync(PutObjectRequest request, CancellationToken cancellation)
    {
        var (content, isConditional) = (request.InputStream, (request.IfMatch ?? request.IfNoneMatch) is not null);
        return CallAsync<PutObjectResponse?>(async client =>
        {
            content.Position = 0;
            request.InputStream = content; // The SDK replaces it with a wrapper.
            try
            {
                return await client.PutObjectAsync(request, cancellation);
            }
            catch (AmazonS3Exception e) when (isConditional && e.ErrorCode is "PreconditionFailed" or "NoSuchKey")
            {
                return null;
            }
        }, cancellation);
    }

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
            && e.ErrorCode is not ("RequestTimeout" or "ExpiredToken" or "BadDigest" or "XAmzContentChecksumMismatch")
            && e.ErrorCode?.Contains("Throttl", StringComparison.Ordinal) != true)
        {
            throw _context.Refused($"{_settings} refused a request: {e.Message} ({e.ErrorCode})",
                e.ErrorCode == "RequestTimeTooSkewed" ? "correct this machine's clock" : _settings.Remedy, e);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested
            && (e is AmazonServiceException or AmazonClientException || TransientStoreException.IsOfNetwork(e)))
        {
            throw new TransientStoreException($"{this}", e);
        }
    }

    /// <summary>Applies connector.allowed.hosts to every connection, also to one that a catalog names.</summary>
    private sealed class Connections(HttpClient http) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) => http;
    }
}
