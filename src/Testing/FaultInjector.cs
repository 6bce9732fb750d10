using Millrace.Base;
using Millrace.Broker;
using Millrace.Broker.Io.Net;
using Millrace.Broker.Network;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Testing;

/// <summary>
/// Applies the injected faults to one connection: before the handlers to its requests, and in its transport to their
/// responses. As in Kafka, the connection has one request in flight. Used only on the loop.
/// </summary>
internal sealed class FaultInjector : RequestHandler, IConnectionListener
{
    private readonly SocketTransport _transport;
    private readonly RequestDispatcher _dispatcher;
    private readonly Faults _faults;
    private readonly Connection _connection;
    private Fault? _current;

    public FaultInjector(
        SocketTransport transport, LoopResources shared, RequestDispatcher dispatcher, Faults faults,
        Action<Notice> log)
    {
        (_transport, _dispatcher, _faults) = (transport, dispatcher, faults);
        var intercepting = new RequestDispatcher(
            dispatcher.Served.ToDictionary(api => api.Key, RequestHandler (_) => this))
        {
            Quotas = dispatcher.Quotas,
        };
        _connection = new Connection(
            transport, new BrokerListener(BrokerListener.DefaultName, transport.Local), shared,
            new ConnectionSetup(intercepting, new ConnectionLimits { InFlight = 1 }, log) { Observer = OnCompleted });
    }

    public void Start()
    {
        _connection.Listen(this);
        _connection.Start();
    }

    public override void Handle(PendingRequest pending, ref WireReader body)
    {
        var api = (ApiKey)pending.Header.ApiKey;
        _current = _faults.Meet(api);
        if (_current is { LosesRequest: true })
            _connection.Leave();
        else if (_current is not { Error: { } error })
            Dispatch(pending, ref body);
        else if (ErrorAnswers.To(api, ref body, pending.Version, error) is { } response)
            pending.Reply(response);
        else
            pending.ReplyNothing();
    }

    public void OnClosed(IConnection connection) => EndFault();

    private void Dispatch(PendingRequest pending, ref WireReader body)
    {
        try
        {
            _dispatcher.Dispatch(pending, ref body);
        }
        catch (InvariantBrokenException broken)
        {
            // This would end a server's process. In a test's process it ends only the connection.
            throw new InvalidOperationException(broken.Message, broken);
        }
    }

    private void OnCompleted(PendingRequest request, int responseBytes, TimeSpan duration, List<ErrorCode> errors)
    {
        if (_current is { LosesResponse: true })
        {
            Hold();
            _connection.Leave();
            return;
        }

        if (_current is { Delay: var delay } && delay > TimeSpan.Zero)
        {
            Hold();
            request.Loop.Schedule(request.Loop.Steady + (long)delay.TotalMilliseconds, Release);
        }

        EndFault();
    }

    private void Hold()
    {
        _transport.IsHeld = true;
        _connection.PauseReads();
    }

    private void Release()
    {
        _transport.IsHeld = false;
        _connection.ResumeReads();
    }

    private void EndFault()
    {
        _current?.HasHappened();
        _current = null;
    }
}
