namespace Millrace.Broker.Io;

/// <summary>Something that a loop watches: a listening socket or a connection.</summary>
internal interface IWatched
{
    /// <summary>Called on the loop with the bits of <see cref="Network.Readiness"/>, which are epoll's.</summary>
    void OnReady(uint ready);

    /// <summary>Called once the loop's thread has ended, to release what only the loop would have released.</summary>
    void OnLoopStopped()
    {
    }
}

/// <summary>How a loop waits for its sockets. Owned by the loop; only <see cref="Wake"/> is thread-safe.</summary>
internal interface IPoller : IDisposable
{
    IEnumerable<IWatched> Watched { get; }

    /// <summary>Waits up to <paramref name="milliseconds"/> (-1: no timeout). Returns the number of events.</summary>
    int Wait(int milliseconds);

    /// <summary>The subject of an event of the last wait; null for a wake-up, or if it is no longer watched.</summary>
    IWatched? EventAt(int index, out uint ready);

    /// <summary>Interrupts the current wait, or the next one.</summary>
    void Wake();
}
