using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Apis.Auth.OAuth2;
using Google.Apis.Auth.OAuth2.Responses;
using Google.Apis.Http;
using Millrace.Connect.Config;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Obtains and renews the access token of a service account, or of Application Default Credentials.</summary>
internal sealed class GoogleLogin(ConnectorConfig config) : IDisposable
{
    private const string Scope = "https://www.googleapis.com/auth/bigquery";
    private const string Remedy = "set keyfile to a service account's JSON key (keySource=JSON) or to its path";
    private const int MaxKeyLength = 64 << 10;
    private readonly SocketsHttpHandler _handler = AllowedHosts.Current.CreateHttpHandler();
    private ITokenAccess? _credential;

    public async Task<string> TokenAsync(CancellationToken cancellation)
    {
        _credential ??= await LoadAsync(cancellation);
        try
        {
            return await _credential.GetAccessTokenForRequestAsync(cancellationToken: cancellation);
        }
        catch (TokenResponseException e) when ((int?)e.StatusCode is >= 400 and < 500 and not (408 or 429))
        {
            throw new ConnectorException($"Google refused the credentials: {e.Error?.Error}",
                "check that the key is not disabled, and that this machine's clock is right", e);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested
            && e is TokenResponseException or InvalidOperationException or OperationCanceledException)
        {
            throw new SinkUnavailableException($"Google issued no access token: {e.Message}", e);
        }
    }

    public void Dispose() => _handler.Dispose();

    private async Task<ITokenAccess> LoadAsync(CancellationToken cancellation)
    {
        _handler.AllowAutoRedirect = false;
        var http = new HttpClientFromMessageHandlerFactory(
            _ => new(_handler, performsAutomaticDecompression: false, handlesRedirect: false));
        var source = new BigQuerySettings(config).KeySource;
        try
        {
            if (source == BigQuerySettings.DefaultLogin)
                return (await GoogleCredential.GetApplicationDefaultAsync(cancellation)).CreateScoped(Scope);
            var key = JsonNode.Parse(source == "JSON" ? config.String("keyfile") : await ReadAsync(cancellation));
            var url = (string?)key?["token_uri"] ?? GoogleAuthConsts.OidcTokenUrl;
            if ((string?)key?["type"] != "service_account" || !WarehouseHttp.IsEndpoint(url))
                throw new FormatException();
            return new ServiceAccountCredential(
                new ServiceAccountCredential.Initializer((string?)key["client_email"], url)
                {
                    Scopes = [Scope],
                    KeyId = (string?)key["private_key_id"],
                    HttpClientFactory = http,
                    DefaultExponentialBackOffPolicy = ExponentialBackOffPolicy.None,
                }.FromPrivateKey((string?)key["private_key"]));
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The exception is left out, because its message can quote the key.
            throw new ConnectorException(
                source == BigQuerySettings.DefaultLogin ? "there are no Application Default Credentials"
                : e is IOException or UnauthorizedAccessException ? "the file that keyfile names cannot be read"
                : e is JsonException ? "the key is not JSON" : "the key is not that of a service account", Remedy);
        }
    }

    private async Task<string> ReadAsync(CancellationToken cancellation)
    {
        var file = new FileInfo(config.String("keyfile"));
        using var reader = file.Length > 0 ? file.OpenText() : throw new IOException(); // a pipe would block
        var text = new char[MaxKeyLength];
        return new string(text, 0, await reader.ReadBlockAsync(text, cancellation));
    }
}
