using Millrace.Connect.Config;

namespace Millrace.Pipelines.Sinks;

/// <summary>A sink whose target can store which pipeline writes each of its tables.</summary>
internal interface IClaimingSink
{
    /// <summary>Sends no request.</summary>
    IClaimStore ClaimsOf(ConnectorConfig config);
}

/// <summary>
/// The claims that pipelines of any server have stored in a target. It adds no table, index or key for them. Calls are
/// not concurrent.
/// </summary>
internal interface IClaimStore : IDisposable
{
    /// <summary>The name of a topic's table under any address of the target; null if it has no table of its own.
    /// </summary>
    string? PlaceOf(string topic);

    Task<List<StoredClaim>> ReadAsync(IReadOnlyCollection<string> places, CancellationToken cancellation);

    /// <summary>Stores one holder's claims. Returns the places that cannot have one until their tables exist.</summary>
    /// <param name="claims">One line of text for each place; null removes the claim.</param>
    Task<List<string>> WriteAsync(
        string holder, IReadOnlyDictionary<string, string?> claims, CancellationToken cancellation);
}

/// <param name="Holder">See <see cref="Claimant.Holder"/>.</param>
/// <param name="Removal">See <see cref="Targets.TableOwner.Removal"/>.</param>
internal sealed record StoredClaim(string Place, string Holder, string Text, string Removal);
