using Azure.Core;
using Azure.Identity;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>The tokens of a client of Entra ID, as Azure's SDK takes them. Thread-safe.</summary>
internal sealed class EntraTokens(TokenSource source) : TokenCredential
{
    /// <summary>The source decides when to renew a token, so the SDK may keep one only briefly.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(1);

    /// <param name="secret">Empty for the server's own identity: managed, of a workload, or in its environment.</param>
    public static TokenCredential Of(TokenLogin login, string secret, string scope)
    {
        if (secret.Length > 0)
        {
            return new EntraTokens(new IdentityProvider(new Uri(login.Endpoint)) { Http = login.Http }.TokensOf(
                new OAuthClient(login.Id, secret) { Authentication = ClientAuthentication.Form, Scope = scope }));
        }
        var options = new DefaultAzureCredentialOptions();
        if (login.Id.Length > 0)
            options.ManagedIdentityClientId = options.WorkloadIdentityClientId = login.Id;
        return new DefaultAzureCredential(options);
    }

    public override async ValueTask<AccessToken> GetTokenAsync(
        TokenRequestContext requestContext, CancellationToken cancellationToken) =>
        new(await source.GetAsync(cancellationToken), DateTimeOffset.UtcNow + KeptFor);

    public override AccessToken GetToken(TokenRequestContext requestContext, CancellationToken cancellationToken) =>
        throw new NotSupportedException("Only the SDK's asynchronous calls are used.");
}
