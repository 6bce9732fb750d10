using System.Buffers.Binary;
using System.Net;
using System.Text;
using Millrace.Base;
using Millrace.Broker.Network;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Sasl;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Io.Logins;

/// <summary>
/// Connects through another dialer and logs in by SASL before it hands the transport over. Thread-safe.
/// </summary>
/// <param name="inner">Makes the connections.</param>
/// <param name="begin">Begins an exchange. It and the exchange's steps run on the thread pool.</param>
/// <param name="log">The server log, which gets each new reason for a failed login.</param>
internal sealed class LoginDialer(IDialer inner, Func<Task<SaslClient>> begin, Action<Notice> log) : IDialer
{
    private const int SizeBytes = 4;
    private const int MaxResponseBytes = 64 << 10;
    private const short Version = 1;

    private string? _lastProblem;

    public IDisposable Dial(ILoop loop, PeerAddress address, int attempt, IDialListener listener)
    {
        var login = new Attempt(loop, listener, begin, problem =>
        {
            if (Interlocked.Exchange(ref _lastProblem, problem) != problem && problem is not null)
                log($"Cannot log in at {address.As("address")}: {problem.As("reason")}.");
        });
        login.Dialing = inner.Dial(loop, address, attempt, login);
        return login;
    }

    /// <summary>One connection: first its login, then the transport for the new owner. Owned by the loop.</summary>
    private sealed class Attempt(
        ILoop loop, IDialListener listener, Func<Task<SaslClient>> begin, Action<string?> report)
        : IDialListener, ITransportListener, ITransport, IDisposable
    {
        private ITransport _transport = null!;
        private ITransportListener? _owner;
        private Instant _renewAt = Instant.Never;
        private ReadOnlyMemory<byte> _unsent;
        private byte[] _received = [];
        private int _count;
        private Action<Memory<byte>>? _onResponse;
        private bool _isOver;

        public IDisposable? Dialing { get; set; }

        public IPEndPoint Remote => _transport.Remote;

        public IPEndPoint Local => _transport.Local;

        public bool IsExpiring => _renewAt != Instant.Never && loop.Steady > _renewAt;

        public void OnConnected(ITransport transport)
        {
            (_transport, Dialing) = (transport, null);
            try
            {
                transport.Start(this);
            }
            catch (IOException refused)
            {
                Fail(refused.Message);
                return;
            }

            Offload(begin, client => Call<SaslHandshakeResponse>(
                ApiKey.SaslHandshake, new SaslHandshakeRequest { Mechanism = client.Mechanism }, response =>
                {
                    if (response.ErrorCode == ErrorCode.None)
                        Authenticate(client, client.First);
                    else
                        Refused($"its listener does not accept {client.Mechanism}; give all nodes the same settings");
                }));
        }

        public void OnDialFailed(string reason, bool isRefused)
        {
            (_isOver, Dialing) = (true, null);
            listener.OnDialFailed(reason, isRefused);
        }

        public void OnReady(Readiness ready)
        {
            if (_owner is not null)
                _owner.OnReady(ready);
            else if (!_unsent.IsEmpty)
                Flush();
            else if ((ready & ~Readiness.Writable) != 0)
                ReceiveResponse();
        }

        /// <summary>Abandons the login. It does nothing once the transport is handed over.</summary>
        public void Dispose()
        {
            if (_isOver)
                return;
            _isOver = true;
            Dialing?.Dispose();
            _transport?.Close();
        }

        public void Start(ITransportListener owner) => _owner = owner;

        public void Watch(Readiness interest) => _transport.Watch(interest);

        public int Receive(Span<byte> first, Span<byte> second = default) => _transport.Receive(first, second);

        public int Send(ReadOnlySpan<byte> bytes, bool more) => _transport.Send(bytes, more);

        public void Close() => _transport.Close();

        private void Authenticate(SaslClient client, string message) => Call<SaslAuthenticateResponse>(
            ApiKey.SaslAuthenticate, new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes(message) },
            response =>
            {
                if (response.ErrorCode != ErrorCode.None)
                {
                    Refused($"it refuses this node's {client.Mechanism} login, and its log has the reason");
                    return;
                }

                var challenge = Encoding.UTF8.GetString(response.AuthBytes.Span);
                Offload(() => Task.FromResult(client.Next(challenge)), next =>
                {
                    if (next is null)
                        HandOver(response.SessionLifetimeMs);
                    else
                        Authenticate(client, next);
                });
            });

        private void HandOver(long lifetimeMs)
        {
            (_isOver, _received) = (true, []);
            _renewAt = lifetimeMs > 0 ? loop.Steady + (lifetimeMs / 5 * 4) : Instant.Never;
            report(null);
            listener.OnConnected(this);
        }

        private void Offload<T>(Func<Task<T>> work, Action<T> then) => Task.Run(work).ContinueWith(
            done => loop.Post(() =>
            {
                if (_isOver)
                    return;
                if (done.IsCompletedSuccessfully)
                    then(done.Result);
                else
                    Refused(done.Exception?.InnerException?.Message ?? "the login was cancelled");
            }), TaskScheduler.Default);

        private void Call<TResponse>(ApiKey key, IMessage request, Action<TResponse> then)
            where TResponse : IMessage, new()
        {
            using var writer = new WireWriter();
            writer.Int32(0);
            new RequestHeader((short)key, Version, 0, "millrace-node").Write(writer);
            request.Write(writer, Version);
            writer.PatchInt32(0, writer.Length - SizeBytes);
            (_unsent, _received, _count) = (writer.WrittenSpan.ToArray(), new byte[SizeBytes], 0);
            _onResponse = frame =>
            {
                var reader = new WireReader(frame);
                reader.Int32();
                then(reader.Struct<TResponse>(Version));
            };
            Flush();
        }

        private void Flush()
        {
            var sent = _transport.Send(_unsent.Span, more: false);
            if (sent == ITransport.Failed)
            {
                Fail("the connection is broken");
                return;
            }

            _unsent = _unsent[Math.Max(sent, 0)..];
            _transport.Watch(_unsent.IsEmpty ? Readiness.Readable : Readiness.Writable);
        }

        /// <summary>Reads no more than the response, because later bytes belong to the new owner.</summary>
        private void ReceiveResponse()
        {
            var count = _transport.Receive(_onResponse is null ? new byte[1] : _received.AsSpan(_count));
            if (count == ITransport.WouldBlock)
                return;
            if (count <= 0 || _onResponse is not { } deliver)
            {
                Fail("the other node closed the connection during the login");
                return;
            }

            if ((_count += count) < _received.Length)
                return;
            try
            {
                if (_count > SizeBytes)
                {
                    _onResponse = null;
                    deliver(_received.AsMemory(SizeBytes));
                }
                else if (BinaryPrimitives.ReadInt32BigEndian(_received) is > 0 and <= MaxResponseBytes and var size)
                {
                    Array.Resize(ref _received, SizeBytes + size);
                }
                else
                {
                    Refused("the response is not Kafka's protocol; give the listener the same protocol on all nodes");
                }
            }
            catch (MalformedFrameException malformed)
            {
                Refused($"the response is malformed: {malformed.Message.TrimEnd('.')}");
            }
        }

        private void Refused(string problem)
        {
            report(problem);
            Fail($"the login failed: {problem}");
        }

        private void Fail(string reason)
        {
            Dispose();
            listener.OnDialFailed(reason);
        }
    }
}
