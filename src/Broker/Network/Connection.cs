using System.Net;
using System.Text.Json;
using Millrace.Base;
using Millrace.Core.Quotas;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Network;

/// <summary>
/// One client connection over any transport: splits the received bytes into frames, dispatches each, and sends the
/// responses in request order. Owned by its loop.
/// 1. Everything except <see cref="Complete"/>, <see cref="CompleteSilently"/>, <see cref="CloseAfter"/> and
/// <see cref="Leave"/> runs on the loop.
/// 2. Responses are sent in request order.
/// 3. Backpressure: no frame is parsed while in-flight requests or unsent bytes exceed their limits, or while a handler
/// has paused reads.
/// 4. A frame's memory grows with the bytes received, never with its announced size.
/// 5. An idle connection holds no buffer.
/// 6. A handler's objects are recycled on the loop when its response is written.
/// 7. A request is handled only when <see cref="RequestOrder"/> allows it.
/// </summary>
internal sealed partial class Connection : IConnection, ITransportListener
{
    /// <summary>
    /// The approximate memory for one array element of a request, including its part of the response.
    /// </summary>
    private const int ParsedElementBytes = 256;

    /// <summary>Reads pause when the parsed in-flight requests take this much memory.</summary>
    private const int MaxParsedBytes = 16 << 20;

    private static readonly List<ErrorCode> NoErrors = [];

    private readonly ITransport _transport;
    private readonly LoopResources _shared;
    private readonly ILoop _loop;
    private readonly RequestDispatcher _dispatcher;
    private readonly ConnectionLimits _limits;
    private readonly IConnectionQuotas? _quotas;
    private readonly ClientGate? _gate;
    private readonly Action<Notice> _log;
    private readonly RequestObserver? _observer;
    private readonly Queue<PendingRequest> _inFlight = new();
    private HashSet<IConnectionListener>? _listeners;
    private Outgoing? _out;
    private int _parsedBytes;
    private int _requestBytes;
    private int _responseBytes;
    private bool _isHandling;
    private int _postedResponses; // responses posted by other threads; the last to arrive sends them all
    private int _pauseCount;
    private bool _isNextWaiting; // a complete request waits for the responses to earlier ones
    private bool _isEnding;
    private bool _isClosed;

    public Connection(ITransport transport, BrokerListener listener, LoopResources shared, ConnectionSetup setup)
    {
        (_transport, Listener, _shared, _loop) = (transport, listener, shared, shared.Loop);
        (_dispatcher, _limits, _log) = setup;
        (_quotas, _gate, _observer) = (setup.Quotas, setup.Gate, setup.Observer);
        Session = Session.Of(listener, transport.Remote.Address, transport.Principal);
        _login = setup.Logins?.Invoke(this);
        ActiveAt = _loop.Elapsed;
    }

    public BrokerListener Listener { get; }

    public Session Session { get; set; }

    public Permissions? Permissions { get; set; }

    public string ListenerName => Listener.Name;

    public IPAddress ClientAddress => _transport.Remote.Address;

    public ILoop Loop => _loop;

    public string ClientHost => field ??= "/" + _transport.Remote.Address;

    public int ClientPort => _transport.Remote.Port;

    public ClientSoftware Software { get; set; } = ClientSoftware.Unknown;

    public string LocalHost => field ??= _transport.Local.Address.ToString();

    public int LocalPort => _transport.Local.Port;

    private long UnsentBytes => _out?.Unsent ?? 0;

    private bool IsOverLimit => _pauseCount > 0 || _inFlight.Count >= (_isNextWaiting ? 1 : _limits.InFlight)
        || _parsedBytes >= MaxParsedBytes || UnsentBytes >= _limits.UnsentBytes;

    /// <summary>Starts serving the client. Call on the loop.</summary>
    public void Start()
    {
        _shared.Connections++;
        try
        {
            _transport.Start(this);
            StartIdleTimer();
            StartLoginTimer();
            if (_gate?.TryEnter(this) == false)
                Close();
        }
        catch (IOException refused)
        {
            _log($"Cannot serve the connection from {ClientHost.As("connection_client_host")}: "
                + $"{refused.Message.As("refused_message")}");
            Close();
        }
    }

    public void OnReady(Readiness ready)
    {
        if ((ready & Readiness.Writable) != 0)
        {
            ActiveAt = _loop.Elapsed;
            Send();
        }

        if (_isEnding && (ready & Readiness.Gone) != 0)
            Close();
        if (!_isClosed && !_hasHungUp && (ready & Readiness.Hangup) != 0 && (_isEnding || IsOverLimit))
            OnHangUp();
        if (!_isClosed && (ready & ~Readiness.Writable) != 0)
            Receive(isGone: (ready & Readiness.Gone) != 0);
        Settle();
    }

    /// <summary>Closes the connection without waiting for its responses. Thread-safe.</summary>
    public void Leave() => _loop.Post(Close);

    public void PauseReads() => _pauseCount++;

    public void ResumeReads()
    {
        _pauseCount--;
        ActiveAt = _loop.Elapsed;
        Settle();
    }

    public void Complete(PendingRequest request, IMessage response)
    {
        request.Response = response;
        CompleteSilently(request);
    }

    public void CompleteSilently(PendingRequest request)
    {
        if (_loop.IsCurrent)
        {
            CompleteOnLoop(request);
            return;
        }

        Interlocked.Increment(ref _postedResponses);
        _loop.Post(request.Continuation ??= Continuation(request));
    }

    /// <summary>A separate method, so that requests that complete synchronously allocate no closure.</summary>
    private static Action Continuation(PendingRequest request) => () =>
    {
        var connection = (Connection)request.Connection;
        Interlocked.Decrement(ref connection._postedResponses);
        connection.CompleteOnLoop(request);
    };

    public void CloseAfter(PendingRequest request, string reason)
    {
        if (!_loop.IsCurrent)
        {
            _loop.Post(() => CloseAfter(request, reason));
            return;
        }

        End(reason);
        CompleteOnLoop(request);
    }

    public void Listen(IConnectionListener listener) => (_listeners ??= []).Add(listener);

    private void CompleteOnLoop(PendingRequest request)
    {
        Invariant.That(!request.IsDone);
        request.IsDone = true;
        if (_isClosed)
            request.Recycle();
        else if (Volatile.Read(ref _postedResponses) == 0)
            Settle();
    }

    /// <summary>
    /// Encodes the next completed responses while the client keeps reading. A response that waits holds none of its
    /// records in memory.
    /// </summary>
    private void WriteResponses()
    {
        while (!_isClosed && UnsentBytes < _limits.UnsentBytes && _inFlight.TryPeek(out var next) && next.IsDone)
        {
            _inFlight.Dequeue();
            _parsedBytes -= next.ParsedBytes;
            if (next.Throttle() is > 0 and var waitMs)
                _shared.Metrics.Throttled(next.Header.ApiKey, waitMs);
            var begun = Begin(next.Quota);
            if (next.Response is null)
                OnCompleted(next, 0, NoErrors);
            else if (!TryEncode(next, next.Response))
                return;
            Charge(next.Quota, begun);
            next.Recycle();
        }
    }

    /// <summary>
    /// Encodes a response. Closes the connection and returns false if its records cannot be read from disk or a value
    /// does not fit its field.
    /// </summary>
    private bool TryEncode(PendingRequest request, IMessage response)
    {
        _out ??= _shared.RentOutgoing();
        var writer = _out.BeginFrame(_transport.CanSendFiles);
        try
        {
            if (response is not RawToken)
                request.Header.WriteResponse(writer);
            response.Write(writer, request.Version);
            OnCompleted(request, _out.EndFrame(), _out.Errors);
            return true;
        }
        catch (Exception failure) when (failure is not InvariantBrokenException)
        {
            _log($"A response to {ClientHost.As("client_host")}, API "
                + $"{request.Header.ApiKey.As("request_header_api_key")}, can't be written: "
                + $"{failure.Message.As("failure_message")}");
            Close();
            return false;
        }
    }

    /// <summary>Returns the start time for the request-time quota; zero if the client has none.</summary>
    private TimeSpan Begin(ClientQuota? quota) => quota?.Worked is null ? default : _loop.Elapsed;

    private void Charge(ClientQuota? quota, TimeSpan begun) =>
        quota?.Worked?.Add(100 * (_loop.Elapsed - begun).TotalSeconds, _loop.Steady);

    /// <summary>Records metrics and traces for a completed request. The size is 0 if it has no response.</summary>
    private void OnCompleted(PendingRequest request, int bytes, List<ErrorCode> errors)
    {
        ActiveAt = _loop.Elapsed;
        var duration = ActiveAt - request.ReceivedAt;
        _shared.Metrics.OnCompleted(request.Header.ApiKey, request.Bytes, bytes, duration, errors);
        _observer?.Invoke(request, bytes, duration, errors);
    }

    /// <summary>
    /// Sends pending responses, handles buffered frames, and closes an ending connection once drained.
    /// </summary>
    private void Settle()
    {
        if (_isClosed || _isHandling)
            return;
        do
        {
            WriteResponses();
            Send();
        }
        while ((_in is not null && HandleKept(_in))
            || (UnsentBytes == 0 && _inFlight.TryPeek(out var next) && next.IsDone));

        if (!_isClosed && !TryHold())
        {
            var setting = _out is null ? "queued.max.request.bytes" : "queued.max.response.bytes";
            _log($"Closed the connection from {ClientHost.As("client_host")}: it needs more memory, and the "
                + $"buffers of other clients already exceed {setting.As("setting")}.");
            Close();
        }

        if (_isClosed)
            return;
        if (_isEnding && _inFlight.Count == 0 && _out is null)
        {
            Close();
            return;
        }

        var whilePaused = _hasHungUp ? Readiness.None : Readiness.Hangup;
        _transport.Watch((_isEnding || IsOverLimit ? whilePaused : Readiness.Readable)
            | (_out is null ? Readiness.None : Readiness.Writable));
    }

    /// <summary>
    /// Returns false if this connection needs more memory while the loop's budget is exhausted. Paused connections are
    /// exempt from the request budget.
    /// </summary>
    private bool TryHold()
    {
        var requestBytes = (int)Math.Min((long)_parsedBytes + (_in?.End ?? 0), int.MaxValue);
        return (_shared.Requests.TryHold(ref _requestBytes, requestBytes) || _pauseCount > 0)
            & _shared.Responses.TryHold(ref _responseBytes, _out?.Capacity ?? 0);
    }

    private void HandleFrame(Memory<byte> frame)
    {
        if (_login is not null && TryHandleRawToken(_login, frame))
            return;
        PendingRequest? request = null;
        try
        {
            var reader = new WireReader(frame, _shared.Strings, WireReader.ElementsOfRequest(frame.Length));
            var header = RequestHeader.Read(ref reader);
            request = Recycled<PendingRequest>.Take();
            request.Begin(this, header);
            (request.ReceivedAt, request.Bytes, request.ParsedBytes) = (_receivedAt, frame.Length, 0);
            _inFlight.Enqueue(request);
            var quota = request.Quota = Session.IsInProcess || !Session.IsAuthenticated
                ? null
                : _dispatcher.Quotas?.Of(header.ClientId, Session.Principal.Name);
            var begun = Begin(quota);
            if (_login?.TryHandle(request, ref reader) != true)
                _dispatcher.Dispatch(request, ref reader);
            Charge(quota, begun);
            _parsedBytes += request.ParsedBytes = reader.Elements * ParsedElementBytes;
        }
        catch (MalformedFrameException malformed)
        {
            if (request is null)
                End(malformed.Message);
            else if (!_isClosed)
                CloseAfter(request, malformed.Message);
        }
        catch (Exception failure) when (failure is not InvariantBrokenException)
        {
            _log.Error($"API {(request?.Header.ApiKey).As("request_header_api_key")} version "
                + $"{(request?.Version).As("request_version")} failed: {failure.As("failure")}");
            if (request is { IsDone: false } && !_isClosed)
                CloseAfter(request, "an internal failure");
        }
    }

    private void Send()
    {
        if (_out is null)
            return;
        var outcome = _out.Send(_transport);
        if (outcome == ITransport.Failed)
            Close();
        else if (outcome == 0)
            DropOutgoing();
    }

    private void DropOutgoing()
    {
        if (_out is not null)
            _shared.ReturnOutgoing(_out);
        _out = null;
    }

    public void Audit(PendingRequest request, string change)
    {
        var client = JsonEncodedText.Encode(request.Header.ClientId);
        _log(Notice.Audit($"{ClientHost.As("client_host")} \"{client.As("client")}\" {change.As("change")}"));
    }

    /// <summary>Stops reading, and closes the connection once the pending responses are sent.</summary>
    private void End(string reason)
    {
        if (_isEnding || _isClosed)
            return;
        _isEnding = true;
        if (!_isHandling)
            DropReceived(); // Otherwise it is dropped after the handler returns.
        _log($"Closed the connection from {ClientHost.As("client_host")}: {reason.TrimEnd('.').As("reason")}.");
    }

    private void Close()
    {
        if (_isClosed)
            return;
        _isClosed = true;
        _expiry?.Cancel();
        _loginDeadline?.Cancel();
        _quotas?.Release(this);
        _gate?.Exit(this);
        _shared.Connections--;
        _transport.Close();
        if (!_isHandling)
            DropReceived();
        DropOutgoing();
        _shared.Requests.TryHold(ref _requestBytes, 0);
        _shared.Responses.TryHold(ref _responseBytes, 0);
        foreach (var request in _inFlight)
            request.Waiter?.Abandon();
        _inFlight.Clear();
        foreach (var listener in _listeners ?? [])
            listener.OnClosed(this);
    }
}
