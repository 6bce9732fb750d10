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
    /// <param name="user">The client's name in <see cref="StoreUsers.All"/>.</param>
    public async Task<Presented?> AcceptAsync(X509Certificate2 own, string user, CancellationToken cancellation)
    {
        Presented? presented = null;
        using var client = await _listener.AcceptTcpClientAsync(cancellation);
        HasClient = true;
        await NegotiateAsync(client.GetStream(), user, cancellation);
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
                    return presented is not null || !StoreUsers.HasKeystore(user);
                },
            },
            cancellation);
        return await tls.ReadAsync(new byte[1], cancellation) > 0 ? presented ?? new("none", []) : null;
    }

    public void Dispose() => _listener.Dispose();

    /// <summary>A database's driver begins TLS only after the first messages of its protocol.</summary>
    private static async Task NegotiateAsync(Stream stream, string user, CancellationToken cancellation)
    {
        if (user == StoreUsers.JdbcPostgres)
        {
            await stream.ReadExactlyAsync(new byte[8], cancellation); // SSLRequest
            await stream.WriteAsync("S"u8.ToArray(), cancellation);
        }
        else if (user == StoreUsers.JdbcMySql)
        {
            // HandshakeV10 with CLIENT_PROTOCOL_41, CLIENT_SSL, CLIENT_SECURE_CONNECTION and CLIENT_PLUGIN_AUTH
            byte[] greeting =
            [
                10, .. "8.4.0\0"u8, 1, 0, 0, 0, .. "12345678\0"u8, 0x00, 0x8A, 45, 2, 0, 0x08, 0x00, 21,
                .. new byte[10], .. "123456789012\0mysql_native_password\0"u8,
            ];
            await stream.WriteAsync((byte[])[(byte)greeting.Length, 0, 0, 0, .. greeting], cancellation);
            await stream.ReadExactlyAsync(new byte[4 + 32], cancellation); // SSLRequest
        }
    }
}
