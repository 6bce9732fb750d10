using System.Buffers.Binary;
using System.Net;
using Millrace.Base;
using Millrace.Broker;
using Millrace.Broker.Network;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Fuzz;

/// <summary>One frame on a real connection of its own, and what becomes of it.</summary>
internal sealed class Exchange : IWire
{
    /// <summary>Quotas that the fuzzer has set do not apply to an in-process listener, so frames reach their handlers.
    /// </summary>
    private static readonly BrokerListener Listener =
        new(BrokerListener.DefaultName, new IPEndPoint(IPAddress.Loopback, 9092)) { IsInProcess = true };

    private readonly MemoryTransport _transport;
    private byte[] _sent = [];
    private RequestHeader _header;
    private Type? _responseType;
    private bool _isDone;

    public Exchange(FuzzedBroker broker, byte[] frame)
    {
        Frame = frame;
        _transport = new MemoryTransport(broker.Loop, this);
        var setup = new ConnectionSetup(broker.Dispatcher, new ConnectionLimits(), Log) { Observer = OnCompleted };
        new Connection(_transport, Listener, broker.Resources, setup).Start();
    }

    /// <summary>The frame without its size.</summary>
    public byte[] Frame { get; }

    public ApiKey Api => (ApiKey)(Frame.Length < sizeof(short) ? -1 : BinaryPrimitives.ReadInt16BigEndian(Frame));

    /// <summary>The response as a client reads it; null if there is none.</summary>
    public IMessage? Response => field ??= _responseType is null ? null : Read(_responseType, _header, _sent);

    /// <summary>The size of the response.</summary>
    public int Sent { get; private set; }

    /// <summary>Why the connection is closed; null while it is open.</summary>
    public string? ClosedBecause { get; private set; }

    /// <summary>Whether the request is complete, with or without a response, or either side has closed.</summary>
    public bool IsSettled => _isDone || ClosedBecause is not null;

    /// <summary>Sends the frame and lets the connection handle it, without running the loop.</summary>
    public void Receive()
    {
        var size = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(size, Frame.Length);
        _transport.Deliver(size);
        _transport.Deliver(Frame);
        _transport.Poll();
    }

    /// <summary>The client disconnects.</summary>
    public void Close()
    {
        ClosedBecause ??= "the client is gone";
        _transport.DeliverEnd(isReset: true);
        _transport.Poll();
    }

    void IWire.Write(ReadOnlySpan<byte> bytes) => _sent = [.. _sent, .. bytes];

    void IWire.Close() => ClosedBecause ??= "the broker gave no reason";

    private static IMessage Read(Type type, RequestHeader request, byte[] sent)
    {
        using var header = new WireWriter();
        request.WriteResponse(header);
        var reader = new WireReader(sent.AsMemory(sizeof(int) + header.Length));
        var response = (IMessage)Activator.CreateInstance(type)!;
        response.Read(ref reader, request.ApiVersion);
        return response;
    }

    private void OnCompleted(PendingRequest request, int bytes, TimeSpan duration, List<ErrorCode> errors)
    {
        (_isDone, Sent, _header) = (true, bytes, request.Header);

        // The response to an unsupported version of ApiVersions is in version 0.
        if (Apis.Find(_header.ApiKey)?.Contains(_header.ApiVersion) == false)
            _header = _header with { ApiVersion = 0 };
        if (request.Response is not null)
            _responseType = Requests.ResponseType(Api);
    }

    private void Log(Notice notice)
    {
        if (notice.IsAudit)
            return;
        if (!notice.Text.StartsWith("Closed the connection", StringComparison.Ordinal))
            throw new FuzzFailureException(notice.Text);
        ClosedBecause ??= notice.Text;
    }
}
