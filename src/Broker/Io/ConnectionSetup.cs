using Millrace.Broker.Requests;
using Millrace.Protocol;

namespace Millrace.Broker.Io;

/// <summary>What one connection may take.</summary>
/// <param name="RequestBytes">Largest frame: <c>socket.request.max.bytes</c>.</param>
/// <param name="InFlight">Requests without a response, after which nothing more is read.</param>
/// <param name="UnsentBytes">Response bytes that the client has not taken, after which nothing more is read.</param>
/// <param name="IdleMs"><c>connections.max.idle.ms</c>; no limit unless it is positive.</param>
internal sealed record ConnectionLimits(int RequestBytes, int InFlight, int UnsentBytes, long IdleMs);

/// <summary>What all connections of a broker share. The trace is null unless requests are traced.</summary>
internal sealed record ConnectionSetup(
    RequestDispatcher Dispatcher, ConnectionLimits Limits, ConnectionQuotas Quotas, Action<Notice> Log,
    RequestTrace? Trace);
