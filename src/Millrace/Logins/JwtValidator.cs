using System.Diagnostics.CodeAnalysis;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Broker.Sasl;
using Millrace.Core.Configs;
using Millrace.Core.Security;

namespace Millrace.Logins;

/// <summary>
/// Validates OAuth access tokens with Microsoft.IdentityModel, which is loaded only with this class. A token needs a
/// signature by a public key of the provider's set, an expiry, the expected issuer and audience, and a subject.
/// </summary>
internal sealed class JwtValidator(BearerSettings settings, Action<Notice> log) : ITokenValidator
{
    /// <summary>No HMAC: a token signed with a public key as its secret would prove nothing.</summary>
    private static readonly string[] Algorithms =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    private readonly JsonWebTokenHandler _handler = new();
    private readonly KeySet _keys = new(settings, log);
    private readonly string[] _audiences = ConfigText.Items(settings.Audiences);

    public async Task<Login> ValidateAsync(string token)
    {
        if (Read(token) is not { } jwt)
            return Login.Refused("the token is not a signed JWT");
        var claimed = jwt.TryGetPayloadValue<object>(settings.SubjectClaim, out var subject) ? subject as string : null;
        if (!Algorithms.Contains(jwt.Alg))
            return Login.Refused("the token is not signed with RSA or ECDSA", claimed ?? "");
        if (await _keys.GetAsync(jwt.Kid) is not { Count: > 0 } keys)
            return Login.Refused($"the key set {settings.KeySet} is not available", claimed ?? "");
        var result = await _handler.ValidateTokenAsync(jwt, Parameters(keys));
        if (!result.IsValid)
            return Login.Refused(ReasonOf(result.Exception), claimed ?? "");
        if (string.IsNullOrWhiteSpace(claimed))
            return Login.Refused($"the token has no text in the claim that {SaslConfigs.SubjectClaim} names");
        var expiry = new DateTimeOffset(jwt.ValidTo.Ticks, TimeSpan.Zero).ToUnixTimeMilliseconds();
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        // A token that is valid only by the tolerance gives a session until that ends.
        var toleranceMs = expiry > now ? 0 : settings.ClockSkewSeconds * 1000;
        return Login.Of(claimed) with { ExpiresAtMs = expiry + toleranceMs };
    }

    public void Dispose() => _keys.Dispose();

    /// <summary>The library's messages are not used, because they may quote the token.</summary>
    private static string ReasonOf(Exception failure) => failure switch
    {
        SecurityTokenExpiredException => "the token has expired",
        SecurityTokenNotYetValidException => "the token is not valid yet",
        SecurityTokenNoExpirationException => "the token has no expiry",
        SecurityTokenInvalidIssuerException => $"the token's issuer is not {SaslConfigs.Issuer}",
        SecurityTokenInvalidAudienceException => $"the token's audience is not in {SaslConfigs.Audience}",
        SecurityTokenInvalidSignatureException => "the token is not signed by a key of the key set",
        _ => $"the token is invalid ({failure.GetType().Name})",
    };

    private JsonWebToken? Read(string token)
    {
        try
        {
            return token.Length <= _handler.MaximumTokenSizeInBytes
                && new JsonWebToken(token) is { IsEncrypted: false } jwt
                && jwt.Alg is not null && jwt.Kid is not null ? jwt : null;
        }
        catch (Exception malformed) when (malformed is not OutOfMemoryException)
        {
            return null; // The library throws exceptions of many types.
        }
    }

    [SuppressMessage("Security", "CA5404", Justification = "Only the allow.unverified settings turn a check off.")]
    private TokenValidationParameters Parameters(IList<SecurityKey> keys) => new()
    {
        IssuerSigningKeys = keys,
        ValidAlgorithms = Algorithms,
        ValidateIssuer = settings.Issuer is not null,
        ValidIssuer = settings.Issuer,
        ValidateAudience = _audiences.Length > 0,
        ValidAudiences = _audiences,
        IgnoreTrailingSlashWhenValidatingAudience = false,
        ClockSkew = TimeSpan.FromSeconds(settings.ClockSkewSeconds),
    };
}
