using System.Buffers;
using System.Buffers.Binary;
using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Network;

/// <summary>
/// The client's end of a connection to another node; <see cref="IPeerChannel"/> states its contract. Owned by its loop.
/// 1. It is idle, waiting for its backoff, dialing or connected. It leaves the idle state only for a request.
/// 2. The timer is due no later than the earliest deadline of the outstanding requests and the end of the backoff.
/// 3. It holds a receive buffer only while a response is incomplete or being delivered.
/// </summary>
internal sealed class PeerChannel(IDialer dialer, ILoop loop, PeerAddress address, PeerOptions options)
    : IPeerChannel, IDialListener, ITransportListener
{
    private const int SizeBytes = 4;
    private const int MaxOutstanding = 100_000;

    /// <summary>A follower's usual response fits, so it needs no copy and no second turn of the loop.</summary>
    private const int FirstReceiveBytes = 256 * 1024;

    private readonly Queue<Call> _calls = new();
    private readonly Outgoing _out = new(FileLoans.None);
    private readonly WireWriter _request = new();
    private ITransport? _transport;
    private IDisposable? _dialing;
    private ITimer? _timer;
    private Instant _timerDue = Instant.Never;
    private Instant _backoffEnd;
    private int _failures;
    private int _correlationId;
    private byte[]? _in;
    private int _start;
    private int _end;
    private bool _isDisposed;

    public PeerAddress Address => address;

    public void Send(
        ApiKey api, short version, IMessage request, IMessage response, int timeoutMs, Action<PeerFailure?> done)
    {
        if (_isDisposed)
            return;
        if (_calls.Count >= MaxOutstanding)
            Fail($"{MaxOutstanding} requests are waiting for a response");
        if (_calls.Count == 0 && _transport is { IsExpiring: true })
            Disconnect();

        // A request that cannot be serialized must not leave half a frame in the stream.
        var header = new RequestHeader((short)api, version, ++_correlationId, options.ClientId);
        _request.Clear();
        header.Write(_request);
        request.Write(_request, version);
        _out.BeginFrame(maySendFiles: false).Raw(_request.WrittenSpan);
        _out.EndFrame();

        var deadline = loop.Steady + timeoutMs;
        _calls.Enqueue(new Call(header, response, deadline, timeoutMs, done));
        WakeBy(deadline);
        if (_transport is null)
            Dial();
        else
            Flush(_transport); // A failure is reported as readiness.
    }

    public void OnConnected(ITransport transport)
    {
        _dialing = null;
        try
        {
            transport.Start(this);
        }
        catch (IOException refused)
        {
            transport.Close();
            Fail(refused.Message);
            return;
        }

        Flush(_transport = transport);
    }

    public void OnDialFailed(string reason, bool isRefused)
    {
        _dialing = null;
        Fail(reason, isRefused);
    }

    public void OnReady(Readiness ready)
    {
        var transport = _transport!;
        if ((ready & ~Readiness.Writable) != 0)
            Receive(transport);
        if (_transport == transport && (ready & Readiness.Writable) != 0 && !Flush(transport))
            OnClosed("the connection is broken");
    }

    public void Dispose()
    {
        if (_isDisposed)
            return;
        _isDisposed = true;
        Disconnect();
        _calls.Clear();
        _timer?.Cancel();
        _out.Dispose();
        _request.Dispose();
    }

    private void Dial()
    {
        if (_dialing is not null)
            return;
        if (loop.Steady < _backoffEnd)
            WakeBy(_backoffEnd);
        else
            _dialing = dialer.Dial(loop, address, _failures, this);
    }

    /// <summary>Sends what the transport takes. Returns false if it is broken.</summary>
    private bool Flush(ITransport transport)
    {
        var outcome = _out.Send(transport);
        if (outcome == 0)
            _out.Clear();
        transport.Watch(outcome == 0 ? Readiness.Readable : Readiness.Readable | Readiness.Writable);
        return outcome != ITransport.Failed;
    }

    private void Receive(ITransport transport)
    {
        _in ??= ArrayPool<byte>.Shared.Rent(FirstReceiveBytes);
        if (_end == _in.Length)
            Reserve(_end - _start + SizeBytes);
        var count = transport.Receive(_in.AsSpan(_end));
        if (count is 0 or ITransport.Failed)
        {
            OnClosed(count == 0 ? "the other node closed the connection" : "the connection is broken");
            return;
        }

        _end += Math.Max(count, 0);
        var hasDelivered = true;
        while (hasDelivered && _transport == transport)
            hasDelivered = TryDeliver();
        if (_in is not null && _start == _end)
        {
            ArrayPool<byte>.Shared.Return(_in);
            (_in, _start, _end) = (null, 0, 0);
        }
    }

    /// <summary>Delivers the next response if it is complete; otherwise reserves the memory for its rest.</summary>
    private bool TryDeliver()
    {
        if (_end - _start < SizeBytes)
            return false;
        var size = BinaryPrimitives.ReadInt32BigEndian(_in.AsSpan(_start));
        if (size < sizeof(int) || size > Math.Min(options.MaxResponseBytes, Array.MaxLength - SizeBytes))
        {
            Fail($"the response announces {size} bytes, and at most {options.MaxResponseBytes} are allowed; "
                + "check that the port is a Kafka listener with the same security protocol");
            return false;
        }

        if (_end - _start - SizeBytes < size)
        {
            Reserve(SizeBytes + size);
            return false;
        }

        var frame = _in.AsMemory(_start + SizeBytes, size);
        _start += SizeBytes + size;
        if (Parse(frame) is { } problem)
        {
            Fail(problem);
            return false;
        }

        _failures = 0;
        _calls.Dequeue().Done(null);
        return true;
    }

    /// <summary>Fills the response of the oldest request. Returns what is wrong with the frame, or null.</summary>
    private string? Parse(Memory<byte> frame)
    {
        var reader = new WireReader(frame);
        if (!_calls.TryPeek(out var call) || reader.Int32() != call.Header.CorrelationId)
            return "a response has the correlation id of no outstanding request";
        var (api, version) = ((ApiKey)call.Header.ApiKey, call.Header.ApiVersion);
        try
        {
            if (api != ApiKey.ApiVersions && Apis.Find((short)api)?.IsFlexible(version) == true)
                reader.SkipTags();
            call.Response.Read(ref reader, version);
            return null;
        }
        catch (MalformedFrameException malformed)
        {
            return $"the {api} response is malformed: {malformed.Message.TrimEnd('.')}";
        }
    }

    /// <summary>Makes the buffer hold this many bytes from the first undelivered one.</summary>
    private void Reserve(int bytes)
    {
        var former = _in!;
        if (former.Length - _start >= bytes)
            return;
        _in = former.Length >= bytes ? former : ArrayPool<byte>.Shared.Rent(bytes);
        former.AsSpan(_start.._end).CopyTo(_in);
        (_start, _end) = (0, _end - _start);
        if (_in != former)
            ArrayPool<byte>.Shared.Return(former);
    }

    private void WakeBy(Instant deadline)
    {
        if (deadline >= _timerDue)
            return;
        _timerDue = deadline;
        if (_timer is null)
            _timer = loop.Schedule(deadline, OnTimer);
        else
            _timer.Restart(deadline);
    }

    private void OnTimer()
    {
        _timerDue = Instant.Never;
        if (_calls.Count == 0)
            return;
        var first = _calls.MinBy(call => call.Deadline);
        if (first.Deadline <= loop.Steady)
        {
            var what = _transport is null ? "no connection" : $"no {(ApiKey)first.Header.ApiKey} response";
            Fail($"{what} within {first.TimeoutMs} ms");
            return;
        }

        WakeBy(first.Deadline);
        if (_transport is null)
            Dial();
    }

    private void OnClosed(string reason)
    {
        Fail(reason);
        if (options.OnClosed is { } onClosed)
            loop.Post(onClosed);
    }

    /// <summary>Ends the connection and fails its requests. An idle connection ends without a backoff.</summary>
    private void Fail(string reason, bool isRefused = false)
    {
        var failure = new PeerFailure(reason, MayHaveArrived: _transport is not null) { IsRefused = isRefused };

        // A request that expires during the backoff must not prolong it, or short timeouts would never connect.
        if (_calls.Count > 0 && loop.Steady >= _backoffEnd)
        {
            var backoffMs = new ExponentialBackoff(options.BackoffMs, options.MaxBackoffMs).DelayMs(_failures++);
            _backoffEnd = loop.Steady + backoffMs;
        }

        Disconnect();
        while (_calls.TryDequeue(out var call))
            Report(call.Done, failure);
    }

    private void Report(Action<PeerFailure?> done, PeerFailure failure) => loop.Post(() =>
    {
        if (!_isDisposed)
            done(failure);
    });

    private void Disconnect()
    {
        _dialing?.Dispose();
        _transport?.Close();
        (_dialing, _transport) = (null, null);
        _out.Clear();

        // The buffer does not return to the pool, because a running callback may still read it.
        (_in, _start, _end) = (null, 0, 0);
    }

    private readonly record struct Call(
        RequestHeader Header, IMessage Response, Instant Deadline, int TimeoutMs, Action<PeerFailure?> Done);
}
