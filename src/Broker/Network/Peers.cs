namespace Millrace.Broker.Network;

/// <summary>The channels to other nodes over one kind of transport.</summary>
internal sealed class Peers(IDialer dialer) : IPeers
{
    /// <summary>For a machine that is always a single node: every request fails.</summary>
    public static readonly Peers None = new(new NoNetwork());

    public IPeerChannel Open(ILoop loop, PeerAddress address, PeerOptions options) =>
        new PeerChannel(dialer, loop, address, options);

    private sealed class NoNetwork : IDialer
    {
        public IDisposable Dial(ILoop loop, PeerAddress address, int attempt, IDialListener listener) =>
            new Refusal(loop.Schedule(loop.Steady, () => listener.OnDialFailed("this broker cannot open connections")));
    }

    private sealed class Refusal(ITimer timer) : IDisposable
    {
        public void Dispose() => timer.Cancel();
    }
}

/// <summary>Makes outbound connections.</summary>
internal interface IDialer
{
    /// <summary>
    /// Begins to connect. The listener is called once, later and on the loop, unless the result is disposed first.
    /// </summary>
    /// <param name="loop">The loop of the caller and of the transport.</param>
    /// <param name="address">Where to connect.</param>
    /// <param name="attempt">The number of failures in a row before this attempt.</param>
    /// <param name="listener">Gets the outcome.</param>
    IDisposable Dial(ILoop loop, PeerAddress address, int attempt, IDialListener listener);
}

/// <summary>Gets the outcome of <see cref="IDialer.Dial"/>.</summary>
internal interface IDialListener
{
    /// <summary>The listener now owns the transport, which is not yet started.</summary>
    void OnConnected(ITransport transport);

    /// <param name="reason">A phrase for the log.</param>
    /// <param name="isRefused">Whether the host has responded that nothing listens on the port.</param>
    void OnDialFailed(string reason, bool isRefused = false);
}
