using Google.Apis.Auth.OAuth2;
using Google.Apis.Auth.OAuth2.Responses;
using Millrace.Connect.Config;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Obtains and renews the access token of a service account, or of Application Default Credentials.</summary>
internal sealed class GoogleLogin(ConnectorConfig config)
{
    private const string Scope = "https://www.googleapis.com/auth/bigquery";
    private const string Remedy = "set keyfile to a service account's JSON key (keySource=JSON) or to its path";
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

    private async Task<ITokenAccess> LoadAsync(CancellationToken cancellation)
    {
        var (source, given) = (new BigQuerySettings(config).KeySource, config[BigQueryProperties.Keyfile]);
        try
        {
            if (source == BigQueryProperties.DefaultLogin)
                return (await GoogleCredential.GetApplicationDefaultAsync(cancellation)).CreateScoped(Scope);
            var key = source == "JSON" ? GoogleKey.Parse(given) : await GoogleKey.ReadAsync(given, cancellation);
            return WarehouseHttp.IsEndpoint(key.TokenUrl) ? key.Credential(config.Context.Http, Scope)
                : throw new FormatException("the key's token_uri is not an https URL");
        }
        catch (Exception e) when (source == BigQueryProperties.DefaultLogin && e is not OperationCanceledException)
        {
            // The exception is left out, because its message can quote a key.
            throw new ConnectorException("there are no Application Default Credentials", Remedy);
        }
        catch (IOException)
        {
            throw new ConnectorException("the file that keyfile names cannot be read", Remedy);
        }
        catch (FormatException wrong)
        {
            throw new ConnectorException(wrong.Message, Remedy);
        }
    }
}
