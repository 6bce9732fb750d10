using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Amazon.Runtime;
using Amazon.Runtime.Credentials;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>Signs requests to an AWS service other than S3 with Signature Version 4.</summary>
/// <param name="accessKey">Empty for the SDK's default credential chain.</param>
public sealed class RequestSigner(
    string service, string region, string accessKey, string secretKey, string token, IStoreContext context)
{
    private const string Algorithm = "AWS4-HMAC-SHA256";

    /// <param name="request">Its query must be in canonical form: encoded, and sorted by name.</param>
    public async Task SignAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        var (url, login) = (request.RequestUri!, await CredentialsAsync());
        var body = request.Content is null ? [] : await request.Content.ReadAsByteArrayAsync(cancellation);
        var time = DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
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
        string[] scope = [time[..8], region, service, "aws4_request"];
        var signed = $"{Algorithm}\n{time}\n{string.Join('/', scope)}\n{Hash(Encoding.UTF8.GetBytes(canonical))}";
        var signature = scope.Append(signed).Aggregate(Encoding.UTF8.GetBytes("AWS4" + login.SecretKey),
            (key, text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)));
        foreach (var (name, value) in headers)
            request.Headers.TryAddWithoutValidation(name, value);
        request.Headers.Authorization = new(Algorithm, $"Credential={login.AccessKey}/{string.Join('/', scope)}, "
            + $"SignedHeaders={names}, Signature={Convert.ToHexStringLower(signature)}");
    }

    private static string Hash(byte[] content) => Convert.ToHexStringLower(SHA256.HashData(content));

    private async Task<ImmutableCredentials> CredentialsAsync()
    {
        if (accessKey.Length > 0)
            return new ImmutableCredentials(accessKey, secretKey, token);
        try
        {
            return await (await DefaultAWSCredentialsIdentityResolver.GetCredentialsAsync()).GetCredentialsAsync();
        }
        catch (Exception e) when (e is AmazonClientException or AmazonServiceException)
        {
            throw context.Unavailable($"there are no AWS credentials to sign requests with: {e.Message}", e);
        }
    }
}
