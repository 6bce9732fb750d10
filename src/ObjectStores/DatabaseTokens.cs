using Azure.Core;
using Google.Apis.Auth.OAuth2;
using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>Gets the token for one login. Each cloud has a method of its own, so only its SDK is loaded.</summary>
public static class DatabaseTokens
{
    private const string GoogleScope = "https://www.googleapis.com/auth/sqlservice.login";
    private const string EntraScope = "https://ossrdbms-aad.database.windows.net/.default";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <param name="secret">Empty for the server's own credentials.</param>
    /// <exception cref="TokenException">There is no token now. A renewed secret may bring one.</exception>
    public static async Task<string> GetAsync(
        TokenLogin login, HostPort server, string user, string secret, CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(Timeout);
        try
        {
            var token = login.Issuer switch
            {
                _ when secret.Length == 0 && !login.UsesOwnCredentials =>
                    throw new FormatException("the secret is empty"),
                TokenIssuer.Rds => OfRdsAsync(login, server, user, secret, DateTime.UtcNow),
                TokenIssuer.CloudSql => OfGoogleAsync(login, secret, deadline.Token),
                _ => OfEntraAsync(login, secret, deadline.Token),
            };
            return await token.WaitAsync(deadline.Token);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each SDK has its own exceptions.
        {
            var reason = e is OperationCanceledException ? "its issuer does not respond" : e.Message;
            throw new TokenException($"there is no token for the login of {user}: {reason}");
        }
    }

    /// <summary>The token is a signed URL, which is valid for 15 minutes. No request is made for it.</summary>
    public static Task<string> OfRdsAsync(
        TokenLogin login, HostPort server, string user, string secret, DateTime now) =>
        new RequestSigner("rds-db", login.Region, secret.Length == 0 ? "" : login.Id, secret, "", context: null)
            .PresignAsync($"{server}", new Dictionary<string, string>
            {
                ["Action"] = "connect",
                ["DBUser"] = user,
                ["X-Amz-Expires"] = "900",
            }, now);

    private static async Task<string> OfGoogleAsync(TokenLogin login, string json, CancellationToken cancellation)
    {
        var key = json.Length == 0 ? null : GoogleKey.Parse(json);
        if (key is not null && !TokenLogin.IsSafeEndpoint(key.TokenUrl))
            throw new FormatException("the key's token_uri is not an https URL");
        var credential = key?.Credential(login.Http, GoogleScope) ?? await GoogleDefaultAsync(cancellation);
        return await credential.GetAccessTokenForRequestAsync(cancellationToken: cancellation);
    }

    private static async Task<ITokenAccess> GoogleDefaultAsync(CancellationToken cancellation)
    {
        try
        {
            return (await GoogleCredential.GetApplicationDefaultAsync(cancellation)).CreateScoped(GoogleScope);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The parser's message can quote a key.
            throw new TokenException("there are no Application Default Credentials");
        }
    }

    private static async Task<string> OfEntraAsync(TokenLogin login, string secret, CancellationToken cancellation)
    {
        var credential = EntraTokens.Of(login, secret, EntraScope);
        return (await credential.GetTokenAsync(new TokenRequestContext([EntraScope]), cancellation)).Token;
    }
}
