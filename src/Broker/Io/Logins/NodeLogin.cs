using System.Security.Cryptography;
using Millrace.Core.Security;
using Millrace.Credentials.Http;
using Millrace.Protocol.Sasl;

namespace Millrace.Broker.Io.Logins;

/// <summary>Begins this node's logins at one listener of the other nodes. Thread-safe.</summary>
internal sealed class NodeLogin(NodeCredentials credentials)
{
    private readonly TokenSource? _tokens = credentials.TokenEndpoint is not { } at ? null
        : new IdentityProvider(at.Url, at.Truststore, at.TruststorePassword)
            .TokensOf(new OAuthClient(credentials.User, credentials.Secret) { Scope = credentials.Scope });

    /// <exception cref="IOException">The identity provider gives no token.</exception>
    public async Task<SaslClient> BeginAsync() => _tokens is null
        ? SaslClient.WithPassword(
            credentials.Mechanism, credentials.User, credentials.Secret,
            RandomNumberGenerator.GetBytes(Scram.NonceBytes))
        : SaslClient.WithBearer(await _tokens.GetAsync().ConfigureAwait(false));
}
