using System.Security.Cryptography;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Millrace.Web.Access;

namespace Millrace.Unit.Web;

/// <summary>The ID tokens that a real provider does not issue.</summary>
public sealed class IdTokenTests
{
    [Theory]
    [InlineData("name", "any", "User:ada@example.com")]
    [InlineData("iss", "https://other.example.com", null)]
    [InlineData("aud", "other", null)]
    [InlineData("azp", "other", null)]
    [InlineData("nonce", "other", null)]
    [InlineData("exp", 1_000_000, null)]
    [InlineData("email", "", null)]
    [InlineData("email_verified", false, null)]
    [InlineData("email_verified", "false", null)]
    [InlineData("xms_edov", true, "User:ada@example.com")]
    [InlineData("xms_edov", false, null)]
    [InlineData("tid", "a tenant of Entra ID", null)]
    [InlineData("signature", "none", null)]
    [InlineData("signature", "foreign", null)]
    public async Task OnlyThisLoginsTokenIsAccepted(string claim, object value, string? principal)
    {
        const string Issuer = "https://id.example.com";
        using var own = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var foreign = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var point = own.ExportParameters(false).Q;
        var keys = $$"""
            {"keys":[{"kty":"EC","crv":"P-256","x":"{{Base64UrlEncoder.Encode(point.X)}}",
            "y":"{{Base64UrlEncoder.Encode(point.Y)}}"}]}
            """;
        var payload = JsonSerializer.Serialize(new Dictionary<string, object>
        {
            ["iss"] = Issuer,
            ["aud"] = "console",
            ["nonce"] = "once",
            ["email"] = "ada@example.com",
            [claim is "xms_edov" or "tid" ? "ver" : "email_verified"] = true,
            ["exp"] = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds(),
            [claim] = value,
        });
        var token = value is "none" ? new JsonWebTokenHandler().CreateToken(payload) : new JsonWebTokenHandler()
            .CreateToken(payload,
                new SigningCredentials(new ECDsaSecurityKey(value is "foreign" ? foreign : own), "ES256"));
        using var oidc = new OidcLogin(new OidcSettings(Issuer, "console", "", "openid email", "email"));

        Assert.Equal(principal, (await oidc.ValidateAsync(token, keys, Issuer, "once")).Principal?.ToString());
    }
}
