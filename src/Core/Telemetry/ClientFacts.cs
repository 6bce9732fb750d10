namespace Millrace.Core.Telemetry;

/// <summary>A client's identity, from its connection and its requests.</summary>
/// <param name="ClientId">The client id from the request header.</param>
/// <param name="SoftwareName">The software name from ApiVersions (KIP-511); "unknown" if not sent.</param>
/// <param name="SoftwareVersion">The software version from ApiVersions; "unknown" if not sent.</param>
/// <param name="Address">The client's address, without the port.</param>
/// <param name="Port">The client's port.</param>
internal sealed record ClientFacts(
    string ClientId, string SoftwareName, string SoftwareVersion, string Address, int Port)
{
    /// <summary>The length to which client-supplied strings are truncated before they are stored or matched.</summary>
    public const int MaxCharacters = 255;

    /// <summary>Returns a copy with the client-supplied strings truncated.</summary>
    public ClientFacts Cut() => this with
    {
        ClientId = Cut(ClientId),
        SoftwareName = Cut(SoftwareName),
        SoftwareVersion = Cut(SoftwareVersion),
    };

    private static string Cut(string text) => text.Length <= MaxCharacters ? text : text[..MaxCharacters];
}
