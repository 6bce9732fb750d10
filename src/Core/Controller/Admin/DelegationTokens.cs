using System.Security.Cryptography;
using System.Text;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Admin;

/// <summary>
/// Creates, renews, expires and describes delegation tokens (KIP-48, KIP-373). A token's secret is the HMAC of its id
/// under <c>delegation.token.secret.key</c>, so the metadata holds nothing to log in with.
/// </summary>
internal sealed class DelegationTokens(BrokerSettings settings)
{
    private readonly byte[] _key =
        Encoding.UTF8.GetBytes(settings.Given.GetValueOrDefault(SaslConfigs.TokenSecret, ""));

    public bool IsEnabled => _key.Length > 0;

    public static bool IsExpired(DelegationTokenRecord token, Instant now) =>
        now.Milliseconds > Math.Min(token.ExpirationTimestamp, token.MaxTimestamp);

    public static bool IsOwnerOrRenewer(DelegationTokenRecord token, string principal) =>
        token.Owner == principal || token.Requester == principal || token.Renewers.Contains(principal);

    /// <summary>The principal for which a request wants a token.</summary>
    public static KafkaPrincipal OwnerOf(CreateDelegationTokenRequest request, KafkaPrincipal requester) =>
        request.OwnerPrincipalName is { Length: > 0 } name ? new(request.OwnerPrincipalType ?? "", name) : requester;

    public static CreateDelegationTokenResponse Refusal(ErrorCode error, KafkaPrincipal owner, KafkaPrincipal requester)
        => new()
        {
            ErrorCode = error,
            PrincipalType = owner.Type,
            PrincipalName = owner.Name,
            TokenRequesterPrincipalType = requester.Type,
            TokenRequesterPrincipalName = requester.Name,
            IssueTimestampMs = -1,
            ExpiryTimestampMs = -1,
            MaxTimestampMs = -1,
        };

    public static void RemoveExpired(DelegationTokensImage image, Instant now, List<IMessage> records) =>
        records.AddRange(image.Tokens.Values.Where(token => IsExpired(token, now))
            .Select(token => new RemoveDelegationTokenRecord { TokenId = token.TokenId }));

    public byte[] HmacOf(string tokenId) => HMACSHA512.HashData(_key, Encoding.UTF8.GetBytes(tokenId));

    /// <summary>The caller has checked that the requester may create a token for the owner.</summary>
    public CreateDelegationTokenResponse Create(
        CreateDelegationTokenRequest request, KafkaPrincipal requester, Uuid id, Instant now, List<IMessage> records)
    {
        var owner = OwnerOf(request, requester);

        // Another type of owner would let a token log in as the server itself.
        if (request.Renewers.Select(it => it.PrincipalType).Append(owner.Type).Any(it => it != KafkaPrincipal.UserType))
            return Refusal(ErrorCode.InvalidPrincipalType, owner, requester);
        if (!IsEnabled)
            return Refusal(ErrorCode.DelegationTokenAuthDisabled, owner, requester);
        var end = now + Limited(request.MaxLifetimeMs, SaslConfigs.TokenMaxLifetimeMs);
        var token = new DelegationTokenRecord
        {
            Owner = $"{owner}",
            Requester = $"{requester}",
            Renewers = [.. request.Renewers.Select(it => $"{it.PrincipalType}:{it.PrincipalName}")],
            IssueTimestamp = now.Milliseconds,
            MaxTimestamp = end.Milliseconds,
            ExpirationTimestamp = Instant.Min(end, now + settings[SaslConfigs.TokenExpiryMs]).Milliseconds,
            TokenId = $"{id}",
        };
        records.Add(token);
        var response = Refusal(ErrorCode.None, owner, requester);
        (response.TokenId, response.Hmac) = (token.TokenId, HmacOf(token.TokenId));
        (response.IssueTimestampMs, response.ExpiryTimestampMs, response.MaxTimestampMs) =
            (token.IssueTimestamp, token.ExpirationTimestamp, token.MaxTimestamp);
        return response;
    }

    public RenewDelegationTokenResponse Renew(
        RenewDelegationTokenRequest request, KafkaPrincipal requester, DelegationTokensImage image, Instant now,
        List<IMessage> records)
    {
        var (error, expiry) = Change(
            request.Hmac, Limited(request.RenewPeriodMs, SaslConfigs.TokenExpiryMs), requester, image, now, records);
        return new RenewDelegationTokenResponse { ErrorCode = error, ExpiryTimestampMs = expiry };
    }

    public ExpireDelegationTokenResponse Expire(
        ExpireDelegationTokenRequest request, KafkaPrincipal requester, DelegationTokensImage image, Instant now,
        List<IMessage> records)
    {
        var (error, expiry) = Change(request.Hmac, request.ExpiryTimePeriodMs, requester, image, now, records);
        return new ExpireDelegationTokenResponse { ErrorCode = error, ExpiryTimestampMs = expiry };
    }

    public DescribeDelegationTokenResponse.DescribedDelegationToken Describe(DelegationTokenRecord token)
    {
        var (owner, requester) = (PrincipalOf(token.Owner), PrincipalOf(token.Requester));
        return new()
        {
            PrincipalType = owner.Type,
            PrincipalName = owner.Name,
            TokenRequesterPrincipalType = requester.Type,
            TokenRequesterPrincipalName = requester.Name,
            IssueTimestamp = token.IssueTimestamp,
            ExpiryTimestamp = token.ExpirationTimestamp,
            MaxTimestamp = token.MaxTimestamp,
            TokenId = token.TokenId,
            Hmac = HmacOf(token.TokenId),
            Renewers = [.. token.Renewers.Select(PrincipalOf).Select(
                it => new DescribeDelegationTokenResponse.DescribedDelegationTokenRenewer
                {
                    PrincipalType = it.Type, PrincipalName = it.Name,
                })],
        };
    }

    private static KafkaPrincipal PrincipalOf(string text) =>
        KafkaPrincipal.Parse(text) ?? new KafkaPrincipal("", text);

    /// <summary>Lets the token expire after the period; a negative one removes it at once.</summary>
    private (ErrorCode Error, long Expiry) Change(
        ReadOnlyMemory<byte> hmac, long periodMs, KafkaPrincipal requester, DelegationTokensImage image, Instant now,
        List<IMessage> records)
    {
        if (!IsEnabled)
            return (ErrorCode.DelegationTokenAuthDisabled, -1);
        if (image.Tokens.Values.FirstOrDefault(
            it => CryptographicOperations.FixedTimeEquals(HmacOf(it.TokenId), hmac.Span)) is not { } token)
            return (ErrorCode.DelegationTokenNotFound, -1);
        if (!IsOwnerOrRenewer(token, $"{requester}"))
            return (ErrorCode.DelegationTokenOwnerMismatch, -1);
        if (periodMs < 0)
        {
            records.Add(new RemoveDelegationTokenRecord { TokenId = token.TokenId });
            return (ErrorCode.None, now.Milliseconds);
        }

        if (IsExpired(token, now))
            return (ErrorCode.DelegationTokenExpired, -1);
        var expiry = Math.Min(token.MaxTimestamp, (now + periodMs).Milliseconds);
        records.Add(new DelegationTokenRecord
        {
            Owner = token.Owner,
            Requester = token.Requester,
            Renewers = token.Renewers,
            IssueTimestamp = token.IssueTimestamp,
            MaxTimestamp = token.MaxTimestamp,
            ExpirationTimestamp = expiry,
            TokenId = token.TokenId,
        });
        return (ErrorCode.None, expiry);
    }

    /// <summary>The requested time, at most the setting's; that of the setting if none is requested.</summary>
    private long Limited(long requestedMs, LongSetting setting) =>
        requestedMs > 0 ? Math.Min(requestedMs, settings[setting]) : settings[setting];
}
