using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace Millrace.Web;

/// <summary>
/// Bounds the HTTP connections, so that they cannot use up the process's open files. At the bound, a new connection
/// replaces the one that has been idle longest, which keeps the probes reachable; Kestrel's own limit would refuse it.
/// </summary>
internal sealed class BoundedTransport(IConnectionListenerFactory sockets, int max) : IConnectionListenerFactory
{
    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken), max);

    /// <summary>Middleware that protects a connection from replacement while its request runs.</summary>
    public static async Task TrackAsync(HttpContext context, RequestDelegate next)
    {
        var slot = context.Features.Get<Slot>();
        slot?.IdleSince = Slot.Busy;
        try
        {
            await next(context);
        }
        finally
        {
            slot?.IdleSince = Environment.TickCount64;
        }
    }

    private sealed class Slot(ConnectionContext connection)
    {
        public const long Busy = long.MaxValue;

        public ConnectionContext Connection => connection;

        public long IdleSince { get; set; } = Environment.TickCount64;
    }

    private sealed class Listener(IConnectionListener sockets, int max) : IConnectionListener
    {
        private readonly Lock _lock = new();
        private readonly HashSet<Slot> _open = [];

        public EndPoint EndPoint => sockets.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await sockets.AcceptAsync(cancellationToken) is { } connection)
            {
                var slot = new Slot(connection);
                var evicted = Add(slot);
                evicted?.Connection.Abort();
                if (evicted != slot)
                {
                    connection.Features.Set(slot);
                    connection.ConnectionClosed.Register(() => Remove(slot));
                    return connection;
                }

                await connection.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            sockets.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => sockets.DisposeAsync();

        /// <summary>Returns the connection to close, if any. It is the new one when all others are busy.</summary>
        private Slot? Add(Slot slot)
        {
            lock (_lock)
            {
                var oldest = _open.Count < max ? null : _open.MinBy(open => open.IdleSince);
                if (oldest?.IdleSince == Slot.Busy)
                    return slot;
                if (oldest is not null)
                    _open.Remove(oldest);
                _open.Add(slot);
                return oldest;
            }
        }

        private void Remove(Slot slot)
        {
            lock (_lock)
                _open.Remove(slot);
        }
    }
}
