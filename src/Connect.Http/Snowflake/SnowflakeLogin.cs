using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Io.Http;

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

    private string Jwt()
    {
        using var key = RSA.Create();
        var text = settings.Config[SnowflakeProperties.PrivateKey];
        try
        {
            var bytes = Convert.FromBase64String(PemEncoding.TryFind(text, out var pem) ? text[pem.Base64Data] : text);
            if (settings.Config[SnowflakeProperties.PrivateKeyPassphrase] is { Length: > 0 } passphrase)
                key.ImportEncryptedPkcs8PrivateKey(passphrase, bytes, out _);
            else
                key.ImportPkcs8PrivateKey(bytes, out _);
        }
        catch (Exception e) when (e is FormatException or CryptographicException)
        {
            throw new ConnectorException(
                "snowflake.private.key is not an RSA key in PKCS #8, or its passphrase is wrong",
                "give the content of rsa_key.p8, and snowflake.private.key.passphrase only if it is encrypted");
        }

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
