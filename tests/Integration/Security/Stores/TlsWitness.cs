using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Millrace.Integration.Security.Stores;

/// <summary>What a client presented in its handshake.</summary>
internal sealed record Presented(string Subject, IReadOnlyList<string> Intermediates);

/// <summary>A TLS server on loopback that speaks no protocol, and reports who connects to it.</summary>
internal sealed class TlsWitness : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public TlsWitness() => _listener.Start();

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public bool HasClient { get; private set; }

    /// <summary>Waits for a client that sends data after its handshake, which shows that it trusts the server. The
    /// connection is then closed.</summary>
    public async Task<Presented?> AcceptAsync(X509Certificate2 own, CancellationToken cancellation)
    {
        Presented? presented = null;
        using var client = await _listener.AcceptTcpClientAsync(cancellation);
        HasClient = true;
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(own, [], offline: true),
                ClientCertificateRequired = true,
                AllowTlsResume = false,
                CertificateChainPolicy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust },
                RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                {
                    if (certificate is not null)
                        presented = new(certificate.Subject, [.. chain!.ChainPolicy.ExtraStore.Select(c => c.Subject)]);
                    return presented is not null;
                },
            },
            cancellation);
        return await tls.ReadAsync(new byte[1], cancellation) > 0 ? presented : null;
    }

    public void Dispose() => _listener.Dispose();
}
