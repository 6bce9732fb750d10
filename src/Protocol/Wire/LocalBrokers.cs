using System.Collections.Immutable;
using System.Net;

namespace Millrace.Protocol.Wire;

/// <summary>The broker's end of a connection whose other end is in the same process.</summary>
public interface ILocalRequests
{
    /// <summary>
    /// Submits complete, size-prefixed requests as if they had arrived on the socket, which still carries the
    /// responses. The broker may modify the bytes. Returns when the previous call's bytes belong to the caller again,
    /// so an empty call waits for the last ones. Call from one thread at a time.
    /// </summary>
    void Take(Memory<byte> requests);

    /// <summary>Closes the connection and unblocks a caller waiting in <see cref="Take"/>. Thread-safe.</summary>
    void Leave();
}

/// <summary>
/// The registry of brokers in this process. An in-process client finds the broker's end of its connection here, and
/// sends its requests without the socket. Thread-safe.
/// </summary>
public static class LocalBrokers
{
    private static ImmutableList<Func<IPEndPoint, IPEndPoint, ILocalRequests?>> _all = [];

    /// <summary>Registers a broker's lookup from client and server address to connection.</summary>
    public static void Add(Func<IPEndPoint, IPEndPoint, ILocalRequests?> broker) =>
        ImmutableInterlocked.Update(ref _all, all => all.Add(broker));

    public static void Remove(Func<IPEndPoint, IPEndPoint, ILocalRequests?> broker) =>
        ImmutableInterlocked.Update(ref _all, all => all.Remove(broker));

    /// <summary>Null if no broker of this process has accepted the connection.</summary>
    public static ILocalRequests? Find(IPEndPoint client, IPEndPoint server) =>
        _all.Select(broker => broker(client, server)).FirstOrDefault(connection => connection is not null);
}
