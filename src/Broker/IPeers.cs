using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker;

/// <summary>Opens connections to other nodes, over the real network or a simulated one.</summary>
internal interface IPeers
{
    /// <summary>Returns a channel to one address. It connects on the first request. Thread-safe.</summary>
    /// <param name="loop">The loop on which the channel is used and on which it calls back.</param>
    IPeerChannel Open(ILoop loop, PeerAddress address, PeerOptions options);
}

/// <summary>
/// Requests to one node and their responses. Owned by its loop: call it only there.
/// 1. Requests are sent in order on one connection, and their callbacks run in that order.
/// 2. Each callback runs exactly once and never inside <see cref="Send"/>, unless the channel is disposed first.
/// 3. A timeout or a broken connection fails every outstanding request. The channel never repeats a request.
/// 4. After a failure the next request reconnects, following a backoff, so a caller may retry at once.
/// </summary>
internal interface IPeerChannel : IDisposable
{
    PeerAddress Address { get; }

    /// <summary>Serializes the request at once, so the caller may reuse it, and sends it when connected.</summary>
    /// <param name="response">
    /// Receives the response. Its byte fields, such as records, are slices of the receive buffer and are valid only
    /// until <paramref name="done"/> returns.
    /// </param>
    /// <param name="timeoutMs">The time allowed from now until the response, including backoff and connecting.</param>
    /// <param name="done">Gets null if <paramref name="response"/> was filled, else the failure.</param>
    void Send(
        ApiKey api, short version, IMessage request, IMessage response, int timeoutMs,
        Action<PeerFailure?> done);
}

/// <summary>The host name or IP address and the port of another node's listener.</summary>
internal readonly record struct PeerAddress(string Host, int Port)
{
    public override string ToString() =>
        Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}

/// <summary>The settings of one channel.</summary>
/// <param name="ClientId">The client id in request headers.</param>
internal sealed record PeerOptions(string ClientId)
{
    /// <summary>A larger response fails the connection.</summary>
    public int MaxResponseBytes { get; init; } = 100 << 20;

    /// <summary>The wait before the first reconnect. It doubles with each failure in a row.</summary>
    public int BackoffMs { get; init; } = 20;

    public int MaxBackoffMs { get; init; } = 500;

    /// <summary>Runs on the loop after the other end has closed or reset a connection, also an idle one.</summary>
    public Action? OnClosed { get; init; }
}

/// <summary>Why a request has no response.</summary>
/// <param name="Reason">A phrase for the log, such as "the connection was refused".</param>
/// <param name="MayHaveArrived">False if the request certainly did not reach the other node.</param>
internal sealed record PeerFailure(string Reason, bool MayHaveArrived)
{
    /// <summary>Whether the other node's host has responded that nothing listens on the port.</summary>
    public bool IsRefused { get; init; }
}
