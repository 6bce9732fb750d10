using Millrace.Broker.Network;

namespace Millrace.Broker.Io.Tls;

/// <summary>Connects through another dialer and completes a TLS handshake before it reports the connection.</summary>
internal sealed class TlsDialer(IDialer inner, TlsIdentity identity, ILoop worker) : IDialer
{
    public IDisposable Dial(ILoop loop, PeerAddress address, int attempt, IDialListener listener)
    {
        var dialing = new Dialing(identity, worker, loop, address.Host, listener);
        dialing.Connecting = inner.Dial(loop, address, attempt, dialing);
        return dialing;
    }

    private sealed class Dialing(TlsIdentity identity, ILoop worker, ILoop loop, string host, IDialListener listener)
        : IDialListener, IDisposable
    {
        private TlsTransport? _transport;

        public IDisposable? Connecting { get; set; }

        public void OnConnected(ITransport transport)
        {
            var handshake = new TlsHandshake(
                worker, (ssl, verdict) => ssl.AuthenticateAsClientAsync(identity.Current.ToServer(host, verdict)), Done)
            {
                IsClient = true,
            };
            (Connecting, _transport) = (null, new TlsTransport(transport, loop, handshake));
            try
            {
                _transport.BeginHandshake();
            }
            catch (IOException refused)
            {
                _transport.Close();
                Done(refused.Message);
            }
        }

        public void OnDialFailed(string reason, bool isRefused) => listener.OnDialFailed(reason, isRefused);

        public void Dispose()
        {
            Connecting?.Dispose();
            _transport?.Close();
        }

        private void Done(string? failure)
        {
            (var transport, _transport) = (_transport!, null);
            if (failure is null)
                listener.OnConnected(transport);
            else
                listener.OnDialFailed($"the TLS handshake failed: {failure}");
        }
    }
}
