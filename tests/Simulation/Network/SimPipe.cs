using Millrace.Shared.Simulated;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Network;

/// <summary>One direction of a TCP connection. Its segments take time and keep their order.</summary>
internal sealed class SimPipe : IWire
{
    private const int SlowestSegment = 800; // microseconds
    private const int SlowestRetransmission = 300_000;

    private readonly World _world;
    private readonly int _from;
    private readonly int _to;
    private readonly Queue<(long DueAt, Action Arrive)> _segments = new();
    private bool _isBusy;

    /// <summary>Creates both directions of a connection.</summary>
    public SimPipe(World world, int from, int to, IWireEnd sender)
    {
        (_world, _from, _to) = (world, from, to);
        Opposite = new SimPipe(this) { Receiver = sender };
    }

    private SimPipe(SimPipe opposite) =>
        (_world, _from, _to, Opposite) = (opposite._world, opposite._to, opposite._from, opposite);

    public SimPipe Opposite { get; }

    /// <summary>The receiving machine.</summary>
    public int To => _to;

    /// <summary>Null if no socket is open at the far end, so that bytes are answered with a reset.</summary>
    public IWireEnd? Receiver { get; set; }

    /// <summary>Gets the size of each segment that has arrived.</summary>
    public Action<int>? Acknowledged { get; set; }

    /// <summary>Whether the sender has closed its socket or died.</summary>
    public bool IsClosed => Opposite.Receiver is null;

    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (IsClosed)
            return;
        var copy = bytes.ToArray();
        if (_from != SimNetwork.Clients && _to != SimNetwork.Clients)
            _world.Network.BytesBetweenNodes += copy.Length;
        Send(() =>
        {
            Acknowledged?.Invoke(copy.Length);
            if (Receiver is null)
                Opposite.Reset();
            else
                Receiver.Deliver(copy);
        });
    }

    public void Close()
    {
        if (IsClosed)
            return;
        Opposite.Receiver = null;
        Send(() => Receiver?.DeliverEnd(isReset: false));
    }

    public void Reset() => Send(() => Receiver?.DeliverEnd(isReset: true));

    /// <summary>The sender loses power: the other end learns nothing until it sends.</summary>
    public void Vanish()
    {
        Opposite.Receiver = null;
        _segments.Clear();
    }

    /// <summary>Breaks the connection at both ends at once, with all that is on its way.</summary>
    public void Break()
    {
        var ends = (Receiver, Opposite.Receiver);
        Vanish();
        Opposite.Vanish();
        ends.Item1?.DeliverEnd(isReset: true);
        ends.Item2?.DeliverEnd(isReset: true);
    }

    /// <summary>Sends a segment; the action runs when it arrives.</summary>
    public void Send(Action arrive)
    {
        var delay = _world.Chance.Next(20, SlowestSegment);
        _segments.Enqueue((_world.Time.Microseconds + delay, arrive));
        if (!_isBusy)
            DeliverIn(delay);
    }

    public void Retransmit() => DeliverIn(_world.Chance.Next(SlowestRetransmission));

    private void DeliverIn(long microseconds)
    {
        _isBusy = true;
        _world.Time.After(microseconds, Lane.Connections, Deliver);
    }

    private void Deliver()
    {
        if (!_world.Network.Reaches(_from, _to))
        {
            _world.Network.Hold(this);
            return;
        }

        while (_segments.TryPeek(out var next) && next.DueAt <= _world.Time.Microseconds)
            _segments.Dequeue().Arrive();
        _isBusy = false;
        if (_segments.TryPeek(out var later))
            DeliverIn(later.DueAt - _world.Time.Microseconds);
    }
}
