using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Amazon.Runtime;
using Amazon.Runtime.Credentials;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>Signs requests to an AWS service other than S3 with Signature Version 4.</summary>
/// <param name="accessKey">Empty for the SDK's default credential chain.</param>
/// <param name="context">Null to let the SDK's exceptions pass.</param>
public sealed class RequestSigner(
    string service, string region, string accessKey, string secretKey, string token, IStoreContext? context)
{
    private const string Algorithm = "AWS4-HMAC-SHA256";

    /// <param name="request">Its query must be in canonical form: encoded, and sorted by name.</param>
    public async Task SignAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        var (url, login) = (request.RequestUri!, await CredentialsAsync());
        var body = request.Content is null ? [] : await request.Content.ReadAsByteArrayAsync(cancellation);
        var time = TextOf(DateTime.UtcNow);
        var headers = new SortedDictionary<string, string>(StringComparer.Ordinal)
        {
            ["host"] = url.Authority,
            ["x-amz-content-sha256"] = Hash(body),
            ["x-amz-date"] = time,
        };
        if (login.UseToken)
            headers["x-amz-security-token"] = login.Token;
        var names = string.Join(';', headers.Keys);

        // These services encode each part of the path a second time.
        var path = string.Join('/', url.AbsolutePath.Split('/').Select(Uri.EscapeDataString));
        var canonical = string.Join('\n', request.Method.Method, path, url.Query.TrimStart('?'),
            string.Concat(headers.Select(header => $"{header.Key}:{header.Value}\n")), names, Hash(body));
        foreach (var (name, value) in headers)
            request.Headers.TryAddWithoutValidation(name, value);
        request.Headers.Authorization = new(Algorithm, $"Credential={login.AccessKey}/{ScopeOf(time)}, "
            + $"SignedHeaders={names}, Signature={SignatureOf(canonical, time, login)}");
    }

    /// <summary>Returns a signed GET of a server's root, as a URL without its scheme.</summary>
    public async Task<string> PresignAsync(string authority, IDictionary<string, string> parameters, DateTime now)
    {
        var (login, time) = (await CredentialsAsync(), TextOf(now));
        var all = new SortedDictionary<string, string>(parameters, StringComparer.Ordinal)
        {
            ["X-Amz-Algorithm"] = Algorithm,
            ["X-Amz-Credential"] = $"{login.AccessKey}/{ScopeOf(time)}",
            ["X-Amz-Date"] = time,
            ["X-Amz-SignedHeaders"] = "host",
        };
        if (login.UseToken)
            all["X-Amz-Security-Token"] = login.Token;
        var query = string.Join('&', all.Select(it => $"{it.Key}={Uri.EscapeDataString(it.Value)}"));
        var canonical = string.Join('\n', "GET", "/", query, $"host:{authority}\n", "host", Hash([]));
        return $"{authority}/?{query}&X-Amz-Signature={SignatureOf(canonical, time, login)}";
    }

    private static string TextOf(DateTime time) => time.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);

    private static string Hash(byte[] content) => Convert.ToHexStringLower(SHA256.HashData(content));

    private string ScopeOf(string time) => $"{time[..8]}/{region}/{service}/aws4_request";

    private string SignatureOf(string canonical, string time, ImmutableCredentials login)
    {
        var signed = $"{Algorithm}\n{time}\n{ScopeOf(time)}\n{Hash(Encoding.UTF8.GetBytes(canonical))}";
        return Convert.ToHexStringLower(ScopeOf(time).Split('/').Append(signed).Aggregate(
            Encoding.UTF8.GetBytes("AWS4" + login.SecretKey),
            (key, text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text))));
    }

    private async Task<ImmutableCredentials> CredentialsAsync()
    {
        if (accessKey.Length > 0)
            return new ImmutableCredentials(accessKey, secretKey, token);
        try
        {
            return await (await DefaultAWSCredentialsIdentityResolver.GetCredentialsAsync()).GetCredentialsAsync();
        }
        catch (Exception e) when (context is not null && e is AmazonClientException or AmazonServiceException)
        {
            throw context.Unavailable($"there are no AWS credentials to sign requests with: {e.Message}", e);
        }
    }
}
