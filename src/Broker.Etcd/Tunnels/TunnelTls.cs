using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Millrace.Broker.Cluster;
using Millrace.Broker.Io.Tls;
using Millrace.Core.Configs;

namespace Millrace.Broker.Etcd.Tunnels;

/// <summary>
/// TLS for the tunnels through a controller listener that has it. etcd holds the ACLs and knows none itself, so a
/// caller always shows a certificate, and a trusted client's is not enough: it must be a node's.
/// </summary>
internal sealed class TunnelTls(ClusterSettings cluster, NodeTls tls)
{
    /// <summary>Sent before the handshake, so that the listener does not take the connection for a Kafka client's.
    /// </summary>
    private static readonly byte[] Mark = [0xFE];

    private readonly TlsIdentity _identity = tls.Of(cluster.ControllerListenerName, cluster.ControllerProtocol);

    /// <summary>Secures a new connection to a voter. The result owns the connection.</summary>
    /// <exception cref="IOException">The handshake failed.</exception>
    public async Task<Stream> ConnectAsync(Stream connection, string host, CancellationToken stop)
    {
        await connection.WriteAsync(Mark, stop);
        return await HandshakeAsync(connection, (ssl, verdict) =>
            ssl.AuthenticateAsClientAsync(_identity.Current.ToServer(host, verdict), stop));
    }

    /// <summary>Secures a connection from another node. The result owns the connection.</summary>
    /// <exception cref="IOException">The handshake failed, which is reported.</exception>
    public async Task<Stream> AcceptAsync(Stream connection, IPAddress caller, CancellationToken stop)
    {
        try
        {
            var first = new byte[Mark.Length];
            await connection.ReadExactlyAsync(first, stop);
            if (first[0] != Mark[0])
                throw new IOException("the caller does not use TLS; give all controller listeners the same protocol");
            return await HandshakeAsync(connection, (ssl, verdict) =>
                ssl.AuthenticateAsServerAsync(_identity.Current.ForNode(verdict, WhyNoNode), stop));
        }
        catch (IOException failure)
        {
            tls.ReportRefusal(cluster.ControllerListenerName, caller, failure.Message);
            throw;
        }
    }

    private static async Task<Stream> HandshakeAsync(Stream connection, Func<SslStream, TlsVerdict, Task> authenticate)
    {
        var (ssl, verdict) = (new SslStream(connection), new TlsVerdict());
        try
        {
            await authenticate(ssl, verdict);
            return ssl;
        }
        catch (Exception failure)
        {
            await ssl.DisposeAsync();
            if (failure is AuthenticationException)
                throw new IOException(verdict.Explain(failure), failure);
            throw;
        }
    }

    private string? WhyNoNode(X509Certificate2 certificate)
    {
        var current = _identity.Current;
        var principal = current.PrincipalOf(certificate);

        // Without ACLs and logins, a trusted certificate may do everything through Kafka's protocol too.
        var isOpen = current.HasTruststore && cluster.ControllerProtocol == SecurityProtocol.Ssl
            && !AuthorizationConfigs.HasAuthorizer(tls.Settings);
        var isLikeOwn = certificate.SubjectName.RawData is { Length: > 2 } subject
            && subject.AsSpan().SequenceEqual(current.Certificate!.SubjectName.RawData);
        var voters = cluster.Known.Newest.Members.Concat(cluster.Seed).Concat(cluster.BootstrapServers);
        var isVoter = TlsSettings.MayServe(certificate) && voters.Any(voter =>
            Uri.CheckHostName(voter.Host) != UriHostNameType.Unknown
            && certificate.MatchesHostname(voter.Host, allowCommonName: false));
        return isOpen || isLikeOwn || isVoter
            || (principal is not null
            && tls.Settings[AuthorizationConfigs.SuperUsers].Split(';', StringSplitOptions.TrimEntries)
                .Contains($"{principal}"))
            ? null
            : "is not a node's: it names no voter's host, and its principal is not in super.users";
    }
}
