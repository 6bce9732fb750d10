using System.Security.Cryptography;
using System.Text;
using Millrace.Admin.Settings;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Access;

/// <summary>A SCRAM mechanism, with Kafka's wire values.</summary>
public enum ScramMechanism : sbyte
{
    ScramSha256 = 1,
    ScramSha512 = 2,
}

/// <summary>A user's credential for one mechanism. Brokers never return the password.</summary>
public sealed record ScramCredential(string User, ScramMechanism Mechanism, int Iterations);

/// <summary>Manages users' SCRAM credentials.</summary>
public sealed class Users
{
    private const int SaltBytes = 24;
    private readonly RequestRouter _router;

    internal Users(RequestRouter router) => _router = router;

    public async Task<IReadOnlyList<ScramCredential>> ListAsync(CancellationToken cancellation = default)
    {
        var response = await _router.AnyAsync(Describe(), cancellation);
        ClusterException.Check(response.ErrorCode, "Users", response.ErrorMessage,
            needs: NeededPermission.OnCluster("Describe"));
        return [.. response.Results.OrderBy(result => result.User, StringComparer.Ordinal)
            .SelectMany(result => result.CredentialInfos, (result, info) => new ScramCredential(
                result.User, (ScramMechanism)info.Mechanism, info.Iterations))];
    }

    /// <summary>Creates a user or changes its password. Only a salted hash is sent to the cluster.</summary>
    /// <param name="user">The user name.</param>
    /// <param name="password">The plain-text password.</param>
    /// <param name="mechanism">The mechanism that the credential is for.</param>
    /// <param name="iterations">The hash iterations, 4096 to 16384.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public Task SetPasswordAsync(string user, string password, ScramMechanism mechanism, int iterations = 4096,
        CancellationToken cancellation = default)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        var (hash, size) = mechanism == ScramMechanism.ScramSha256
            ? (HashAlgorithmName.SHA256, SHA256.HashSizeInBytes) : (HashAlgorithmName.SHA512, SHA512.HashSizeInBytes);
        return AlterAsync(user, new AlterUserScramCredentialsRequest
        {
            Upsertions =
            [
                new()
                {
                    Name = user,
                    Mechanism = (sbyte)mechanism,
                    Iterations = iterations,
                    Salt = salt,
                    SaltedPassword = Rfc2898DeriveBytes.Pbkdf2(
                        Encoding.UTF8.GetBytes(password), salt, iterations, hash, size),
                },
            ],
        }, cancellation);
    }

    public Task DeleteAsync(string user, ScramMechanism mechanism, CancellationToken cancellation = default) =>
        AlterAsync(user, new AlterUserScramCredentialsRequest
        {
            Deletions = [new() { Name = user, Mechanism = (sbyte)mechanism }],
        }, cancellation);

    private static Request<DescribeUserScramCredentialsResponse> Describe() => new(
        ApiKey.DescribeUserScramCredentials, new DescribeUserScramCredentialsRequest { Users = null }, 0,
        described => described.ErrorCode);

    private async Task AlterAsync(
        string user, AlterUserScramCredentialsRequest request, CancellationToken cancellation)
    {
        var response = await _router.ControllerAsync(new Request<AlterUserScramCredentialsResponse>(
            ApiKey.AlterUserScramCredentials, request, 0, altered => altered.Results[0].ErrorCode), cancellation);
        ClusterException.Check(response.Results[0].ErrorCode, user, response.Results[0].ErrorMessage,
            needs: NeededPermission.OnCluster("Alter"));
        await _router.UntilBrokersShowAsync(Describe(), described =>
        {
            var mechanisms = described.Results.Where(result => result.User == user)
                .SelectMany(result => result.CredentialInfos, (_, info) => info.Mechanism).ToList();
            return request.Upsertions.All(added => mechanisms.Contains(added.Mechanism))
                && !request.Deletions.Any(deleted => mechanisms.Contains(deleted.Mechanism));
        }, cancellation);
    }
}
