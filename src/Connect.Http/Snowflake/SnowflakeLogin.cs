using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Http.Warehouses;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Makes the bearer token for the account's host: a JWT signed with the user's key, or OAuth's.</summary>
internal static class SnowflakeLogin
{
    public static async Task<string> TokenAsync(
        SnowflakeSettings settings, WarehouseHttp http, CancellationToken cancellation)
    {
        if (!settings.UsesOAuth)
            return Jwt(settings);
        var config = settings.Config;
        var client = $"{config.String("snowflake.oauth.client.id")}:{config.String("snowflake.oauth.client.secret")}";
        var refresh = config.String("snowflake.oauth.refresh.token");
        var members = new Dictionary<string, string>
        {
            ["grant_type"] = refresh.Length > 0 ? "refresh_token" : "client_credentials",
            ["scope"] = settings.Scope,
            ["refresh_token"] = refresh,
        };
        using var form = new FormUrlEncodedContent(members.Where(member => member.Value.Length > 0));
        var reply = await http.SendAsync(HttpMethod.Post, settings.TokenUrl.AbsoluteUri, form,
            [("Authorization", "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(client)))], cancellation);
        return reply.Json?["access_token"]?.ToString() ?? throw new ConnectorException(
            $"the OAuth server issued no token: HTTP {reply.Status} {reply.Json?["error"]}", "check snowflake.oauth.*");
    }

    private static string Jwt(SnowflakeSettings settings)
    {
        using var key = RSA.Create();
        var text = settings.Config.String("snowflake.private.key");
        try
        {
            var bytes = Convert.FromBase64String(PemEncoding.TryFind(text, out var pem) ? text[pem.Base64Data] : text);
            if (settings.Config.String("snowflake.private.key.passphrase") is { Length: > 0 } passphrase)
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
        var subject = $"{account}.{settings.Config.String("snowflake.user.name")}".ToUpperInvariant();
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
