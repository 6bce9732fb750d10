using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Makes the bearer token for the account's host: a JWT signed with the user's key, or OAuth's.</summary>
internal sealed class SnowflakeLogin(SnowflakeSettings settings)
{
    private TokenSource Tokens => field ??= NewTokens();

    public async Task<string> TokenAsync(CancellationToken cancellation)
    {
        try
        {
            return settings.UsesOAuth ? await Tokens.GetAsync(cancellation) : Jwt();
        }
        catch (TokenException e)
        {
            var problem = $"the OAuth server issued no token: {e.Message}";
            throw e.IsTransient
                ? new SinkUnavailableException(problem, e) { RetryAfter = e.RetryAfter }
                : new ConnectorException(problem, "check snowflake.oauth.*");
        }
    }

    private TokenSource NewTokens()
    {
        var config = settings.Config;
        var client = new OAuthClient(
            config[SnowflakeProperties.OauthClientId], config[SnowflakeProperties.OauthClientSecret])
        {
            Authentication = ClientAuthentication.UnencodedBasic,
            Scope = settings.Scope,
            RefreshToken = config[SnowflakeProperties.OauthRefreshToken],
        };
        return new TokenSource(settings.TokenUrl, client, () => WarehouseHttp.NewClient(config.Context.Http));
    }

    private RSA Key()
    {
        try
        {
            return SigningKey.Load(
                Setting(SnowflakeProperties.PrivateKey), Setting(SnowflakeProperties.PrivateKeyPassphrase));
        }
        catch (CertificateException e)
        {
            throw new ConnectorException($"{e.File} {e.Problem}", e.Remedy);
        }

        TlsSetting Setting(StringSetting key) => new(key, settings.Config[key]);
    }

    private string Jwt()
    {
        using var key = Key();

        // The account is the host's first label, without the region. A global URL appends an ID after a hyphen.
        var labels = settings.Url.Host.Split('.');
        var account = labels is [_, "global", ..] ? labels[0].Split('-')[0] : labels[0];
        var subject = $"{account}.{settings.Config[SnowflakeProperties.UserName]}".ToUpperInvariant();
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var claims = new JsonObject
        {
            ["iss"] = $"{subject}.SHA256:{Convert.ToBase64String(SHA256.HashData(key.ExportSubjectPublicKeyInfo()))}",
            ["sub"] = subject,
            ["iat"] = now,
            ["exp"] = now + 1800,
        };
        var signed = Base64Url.EncodeToString("""{"alg":"RS256","typ":"JWT"}"""u8) + "."
            + Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(claims));
        var signature =
            key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }
}
