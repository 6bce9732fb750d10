using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Apis.Auth.OAuth2;
using Google.Apis.Http;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>The JSON key of a Google service account. Every connector reads its key through this type.</summary>
public sealed class GoogleKey
{
    private const int MaxLength = 64 << 10;
    private const string NoServiceAccount = "the key is not that of a service account";

    private readonly ServiceAccountCredential.Initializer _account;

    private GoogleKey(ServiceAccountCredential.Initializer account) => _account = account;

    /// <summary>Where the key is exchanged for access tokens.</summary>
    public string TokenUrl => _account.TokenServerUrl;

    /// <summary>Gives Google's SDKs their connections. They follow redirects and decompress by themselves.</summary>
    public static IHttpClientFactory ClientsOf(HttpFactory http) => new HttpClientFromMessageHandlerFactory(
        _ => new(http.SharedHandler(HttpOptions.OfSdk), performsAutomaticDecompression: false, handlesRedirect: false));

    /// <exception cref="IOException">The file cannot be read, or is empty.</exception>
    /// <inheritdoc cref="Parse"/>
    public static async Task<GoogleKey> ReadAsync(string path, CancellationToken cancellation)
    {
        var text = new char[MaxLength];
        int length;
        try
        {
            // Opening a pipe would block. Its length is 0, but that of a link to it is not.
            var file = new FileInfo(path);
            if ((file.ResolveLinkTarget(returnFinalTarget: true) as FileInfo ?? file).Length == 0)
                throw new IOException("It is empty, or not a regular file.");
            using var reader = file.OpenText();
            length = await reader.ReadBlockAsync(text, cancellation);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or ArgumentException)
        {
            throw new IOException(e.Message, e);
        }

        return Parse(new string(text, 0, length));
    }

    /// <exception cref="FormatException">It is no such key. A parser's message could quote it, and is left out.
    /// </exception>
    public static GoogleKey Parse(string json)
    {
        try
        {
            if (JsonNode.Parse(json.TrimStart('\uFEFF')) is JsonObject key && AccountOf(key) is { } account)
                return new GoogleKey(account);
        }
        catch (JsonException)
        {
            throw new FormatException("the key is not JSON");
        }
        catch (Exception e) when (e is ArgumentException or FormatException or CryptographicException
            or InvalidOperationException or NotSupportedException or IndexOutOfRangeException or InvalidCastException)
        {
            // These are how the SDK refuses a malformed private key.
        }

        throw new FormatException(NoServiceAccount);
    }

    /// <summary>Creates a credential that leaves retries to its caller.</summary>
    /// <param name="http">Creates the client for <see cref="TokenUrl"/>.</param>
    /// <param name="scopes">Without any, the credential signs its tokens itself and contacts no address.</param>
    public ServiceAccountCredential Credential(HttpFactory http, params string[] scopes) =>
        new(new ServiceAccountCredential.Initializer(_account.Id, TokenUrl)
        {
            Key = _account.Key,
            KeyId = _account.KeyId,
            ProjectId = _account.ProjectId,
            QuotaProject = _account.QuotaProject,
            UniverseDomain = _account.UniverseDomain,
            Scopes = scopes,
            HttpClientFactory = ClientsOf(http),
            DefaultExponentialBackOffPolicy = ExponentialBackOffPolicy.None,
        });

    private static ServiceAccountCredential.Initializer? AccountOf(JsonObject key)
    {
        if (Text("type") is not (null or "service_account") || Text("client_email") is not { } email
            || Text("private_key") is not { } secret)
            return null;
        return new ServiceAccountCredential.Initializer(email, Text("token_uri") ?? GoogleAuthConsts.OidcTokenUrl)
        {
            KeyId = Text("private_key_id"),
            ProjectId = Text("project_id"),
            QuotaProject = Text("quota_project_id"),
            UniverseDomain = Text("universe_domain"),
        }.FromPrivateKey(secret);

        string? Text(string name) => key[name]?.ToString() is { Length: > 0 } text ? text : null;
    }
}
