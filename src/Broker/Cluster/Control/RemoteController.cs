using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// The connections to the controller listener of another node, used on the controller's loop. Heartbeats have one of
/// their own, so that they wait behind no other request.
/// </summary>
internal sealed class RemoteController(ILoop loop, IPeers peers, int nodeId) : IDisposable
{
    private const int MaxBackoffMs = 100;

    private readonly IPeerChannel?[] _channels = new IPeerChannel?[2];

    /// <summary>Gets the address of a node that has closed one of the connections.</summary>
    public Action<PeerAddress>? OnClosed { get; init; }

    /// <summary>
    /// Makes one attempt. The response is null if the node did not respond or is not the active controller. A later
    /// attempt at another address abandons this one without a callback.
    /// </summary>
    public void Send(PeerAddress address, ControllerCall call, int timeoutMs, Action<IMessage?> done)
    {
        var channel = ChannelTo(address, call.Key == ApiKey.BrokerHeartbeat ? 0 : 1);
        if (call.IsOfBroker)
        {
            var response = ControllerMessages.New(call.Key)!.Value.Response;
            channel.Send(call.Key, call.Version, call.Request, response, timeoutMs,
                failure => done(failure is not null || ControllerMessages.IsNotController(response) ? null : response));
            return;
        }

        var envelope = new EnvelopeResponse();
        channel.Send(ApiKey.Envelope, 0, Envelopes.Pack(call), envelope, timeoutMs,
            failure => done(failure is not null || envelope.ErrorCode == ErrorCode.NotController ? null
                : Open(call, envelope)));
    }

    public void Dispose()
    {
        foreach (var channel in _channels)
            channel?.Dispose();
        Array.Clear(_channels);
    }

    private static IMessage Open(ControllerCall call, EnvelopeResponse envelope)
    {
        try
        {
            if (envelope is { ErrorCode: ErrorCode.None, ResponseData: { } data })
                return Envelopes.Unpack(call, data);
        }
        catch (MalformedFrameException)
        {
            // The client gets the error below.
        }

        return Refusals.Undecided(call, ErrorCode.UnknownServerError,
            $"The active controller did not answer the forwarded request ({envelope.ErrorCode}). Run the same version "
            + "of Millrace on all nodes.");
    }

    private IPeerChannel ChannelTo(PeerAddress address, int index)
    {
        if (_channels[index] is { } open && open.Address == address)
            return open;
        _channels[index]?.Dispose();
        return _channels[index] = peers.Open(loop, address, new PeerOptions($"node-{nodeId}-to-controller")
        {
            MaxBackoffMs = MaxBackoffMs,
            OnClosed = () => OnClosed?.Invoke(address),
        });
    }
}
