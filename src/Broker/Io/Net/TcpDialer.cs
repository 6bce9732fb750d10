using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Millrace.Broker.Io.Linux;
using Millrace.Broker.Network;

namespace Millrace.Broker.Io.Net;

/// <summary>
/// Connects over TCP without blocking a <see cref="Loop"/>. It resolves the host name again for each connection,
/// because a node may come back with another address. Thread-safe.
/// </summary>
internal sealed class TcpDialer : IDialer
{
    public IDisposable Dial(ILoop loop, PeerAddress address, int attempt, IDialListener listener)
    {
        var dialing = new Dialing((Loop)loop, address.Port, attempt, listener);
        _ = dialing.Resolve(address.Host);
        return dialing;
    }

    /// <summary>One attempt, which tries the host's addresses in turn. Owned by the loop.</summary>
    private sealed class Dialing(Loop loop, int port, int attempt, IDialListener listener) : IWatched, IDisposable
    {
        private IPAddress[] _addresses = [];
        private int _tried;
        private int _socket = -1;
        private bool _isCancelled;
        private bool _wasRefused;

        /// <summary>Each attempt starts at another address, so one that never answers cannot hide the rest.</summary>
        private IPEndPoint Current => new(_addresses[(attempt + _tried) % _addresses.Length], port);

        public async Task Resolve(string host)
        {
            var reason = "the host name has no address";
            try
            {
                _addresses = IPAddress.TryParse(host, out var literal) ? [literal]
                    : await Dns.GetHostAddressesAsync(host).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is SocketException or ArgumentException)
            {
                reason = $"the host name cannot be resolved ({failure.Message})";
            }

            loop.Post(() => ConnectNext(reason));
        }

        public void OnReady(uint ready)
        {
            var socket = _socket;
            var error = TcpSocket.ErrorOf(socket);
            if (error == 0 && TcpSocket.PeerOf(socket) is null)
                return; // The event was meant for an earlier socket with this number.

            // A socket can connect to itself if the port is in the ephemeral range and has no listener.
            if (error == 0 && TcpSocket.LocalOf(socket) is { } local && !local.Equals(Current))
            {
                loop.Forget(socket);
                _socket = -1;
                listener.OnConnected(new TcpTransport(loop, socket, Current, local));
                return;
            }

            CloseSocket();
            _tried++;
            ConnectNext(NoteFailure(new Win32Exception(error == 0 ? Errno.ConnectionRefused : error)));
        }

        public void OnLoopStopped() => Dispose();

        public void Dispose()
        {
            _isCancelled = true;
            CloseSocket();
        }

        /// <summary>Returns the reason for the log.</summary>
        private string NoteFailure(Exception failure)
        {
            _wasRefused |= failure is Win32Exception { NativeErrorCode: Errno.ConnectionRefused };
            return $"cannot connect ({failure.Message})";
        }

        private void ConnectNext(string lastFailure)
        {
            for (; !_isCancelled && _tried < _addresses.Length; _tried++)
            {
                var socket = -1;
                try
                {
                    socket = TcpSocket.BeginConnect(Current);
                    loop.Watch(socket, this, Epoll.Writable);
                    _socket = socket;
                    return;
                }
                catch (Exception failure) when (failure is Win32Exception or ArgumentOutOfRangeException)
                {
                    lastFailure = NoteFailure(failure);
                    if (socket >= 0)
                        TcpSocket.Close(socket);
                }
            }

            if (!_isCancelled)
                listener.OnDialFailed(lastFailure, _wasRefused);
        }

        private void CloseSocket()
        {
            if (_socket < 0)
                return;
            loop.Forget(_socket);
            TcpSocket.Close(_socket);
            _socket = -1;
        }
    }
}
