using Millrace.Broker.Io.Linux;

namespace Millrace.Broker.Io;

/// <summary>Waits for descriptors with Linux's epoll.</summary>
internal sealed class EpollPoller : IPoller
{
    private const int MaxEvents = 256;

    private readonly Epoll _epoll = new();
    private readonly Dictionary<int, IWatched> _watched = [];
    private readonly Epoll.PackedEvent[] _ready = new Epoll.PackedEvent[MaxEvents];

    public IEnumerable<IWatched> Watched => _watched.Values;

    public void Watch(int descriptor, IWatched watched, uint interest)
    {
        _epoll.Watch(descriptor, interest);
        _watched[descriptor] = watched;
    }

    public void Change(int descriptor, uint interest) => _epoll.Change(descriptor, interest);

    public void Forget(int descriptor)
    {
        _watched.Remove(descriptor);
        _epoll.Forget(descriptor);
    }

    public int Wait(int milliseconds) => _epoll.Wait(_ready, milliseconds);

    public IWatched? EventAt(int index, out uint ready)
    {
        ready = _ready[index].Ready;
        var descriptor = _ready[index].Descriptor;
        return !_epoll.IsWake(descriptor) && _watched.TryGetValue(descriptor, out var watched) ? watched : null;
    }

    public void Wake() => _epoll.Wake();

    public void Dispose() => _epoll.Dispose();
}
