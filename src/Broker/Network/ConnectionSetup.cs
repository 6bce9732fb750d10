using Millrace.Base;
using Millrace.Protocol;

namespace Millrace.Broker.Network;

/// <summary>The objects that all connections of a listener share.</summary>
internal sealed record ConnectionSetup(RequestDispatcher Dispatcher, ConnectionLimits Limits, Action<Notice> Log)
{
    /// <summary>Null if the number of connections is not limited.</summary>
    public IConnectionQuotas? Quotas { get; init; }

    /// <summary>Null if the node never turns these connections away.</summary>
    public ClientGate? Gate { get; init; }

    /// <summary>Returns the login of a new connection, or null if it needs none. It may replace the session.</summary>
    public Func<IConnection, IConnectionLogin?>? Logins { get; init; }

    /// <summary>Null unless requests are traced.</summary>
    public RequestObserver? Observer { get; init; }
}

/// <summary>The limits of one connection.</summary>
/// <param name="RequestBytes">Largest frame: <c>socket.request.max.bytes</c>.</param>
/// <param name="IdleMs"><c>connections.max.idle.ms</c>; no limit unless it is positive.</param>
internal sealed record ConnectionLimits(int RequestBytes = 100 << 20, long IdleMs = 0)
{
    /// <summary>Reads pause at this many requests without a response.</summary>
    public int InFlight { get; init; } = 256;

    /// <summary>Reads pause at this many unsent response bytes.</summary>
    public int UnsentBytes { get; init; } = 1 << 20;
}

/// <summary>Counts open connections against their limits. Thread-safe.</summary>
internal interface IConnectionQuotas
{
    /// <summary>Frees the connection's slot, if it still has one.</summary>
    void Release(Connection connection);

    /// <summary>Counts a connection that was closed as idle.</summary>
    void CountExpired();
}

/// <summary>
/// Sees a request whose response has been encoded and is about to be sent; the size is 0 if it has no response. It must
/// not keep the request or the list.
/// </summary>
internal delegate void RequestObserver(
    PendingRequest request, int responseBytes, TimeSpan duration, List<ErrorCode> errors);
