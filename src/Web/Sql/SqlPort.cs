using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Millrace.Base;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Tls;
using Millrace.Streams.Postgres;
using Millrace.Streams.Values;
using Millrace.Web.Access;

namespace Millrace.Web.Sql;

/// <summary>The settings of the port for PostgreSQL's clients.</summary>
/// <param name="TlsListener">The listener whose ssl.* settings apply; null for no TLS.</param>
public sealed record SqlPortSettings(IPEndPoint Address, string? TlsListener, int MaxConnections)
{
    /// <summary>Whether no setting names the address, so that the server also starts if that is busy.</summary>
    public bool IsDefault { get; init; }
}

/// <summary>
/// Accepts PostgreSQL's clients, and serves each on its own thread. Connections that have not logged in have a limit
/// of their own, so that a cancel request gets through to a full server.
/// </summary>
public sealed class SqlPort : IAsyncDisposable
{
    internal const string ListenerName = "SQL";

    private const int MaxStarting = 256, MaxStartingPerAddress = 128;

    private readonly Socket _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<Task, bool> _tasks = [];
    private readonly Lock _lock = new();
    private readonly Dictionary<int, PgConnection> _sessions = [];
    private readonly List<IPAddress> _starting = [];
    private readonly int _maxSessions;
    private readonly Task _accepting;

    /// <exception cref="SocketException">The address cannot be bound.</exception>
    public SqlPort(SqlPortSettings settings, Node node, HttpSettings http, SqlHosting sql, Action<Notice> log)
    {
        (Sql, Log, Security) = (sql, log, new HttpSecurity(node, http));
        (Login, Tls) = (new SqlLogin(Security), settings.TlsListener is { } name ? node.TlsOf(name) : null);
        _maxSessions = Math.Min(settings.MaxConnections, Node.MaxHttpConnections);
        if (_maxSessions < settings.MaxConnections)
            log($"The limit of open files allows only {_maxSessions.As("connections")} SQL connections.");
        _listener = new Socket(settings.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (settings.Address.Address.Equals(IPAddress.IPv6Any))
            _listener.DualMode = true;
        try
        {
            _listener.Bind(settings.Address);
            _listener.Listen();
        }
        catch (SocketException)
        {
            _listener.Dispose();
            throw;
        }

        _accepting = AcceptAsync();
    }

    public IPEndPoint Address => (IPEndPoint)_listener.LocalEndPoint!;

    internal SqlHosting Sql { get; }

    internal Action<Notice> Log { get; }

    internal HttpSecurity Security { get; }

    internal SqlLogin Login { get; }

    internal TlsIdentity? Tls { get; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        await Task.WhenAll(_tasks.Keys);
        Login.Dispose();
        _stop.Dispose();
    }

    /// <summary>Counts a connection among the sessions.</summary>
    /// <param name="create">Takes the process id and the secret of cancel requests.</param>
    /// <exception cref="SqlException">There are too many.</exception>
    internal PgConnection Admit(Func<int, int, PgConnection> create)
    {
        lock (_lock)
        {
            if (_sessions.Count >= _maxSessions)
                throw new SqlException(PgState.TooManyConnections, "sorry, too many clients already")
                {
                    Hint = $"The limit is {_maxSessions}; see sql.max.connections.",
                };
            var id = 0;
            while (id == 0 || _sessions.ContainsKey(id))
                id = RandomNumberGenerator.GetInt32(int.MaxValue);
            return _sessions[id] = create(id, RandomNumberGenerator.GetInt32(int.MinValue, int.MaxValue));
        }
    }

    internal void Release(PgConnection connection)
    {
        lock (_lock)
            _sessions.Remove(connection.ProcessId);
    }

    internal void Cancel(int processId, int secret)
    {
        lock (_lock)
        {
            if (_sessions.GetValueOrDefault(processId) is { } connection && connection.Secret == secret)
                connection.Cancel();
        }
    }

    /// <summary>Ends the count of a connection that has logged in or ended.</summary>
    internal void EndStart(IPAddress address)
    {
        lock (_lock)
            _starting.Remove(address);
    }

    private bool TryStart(IPAddress address)
    {
        lock (_lock)
        {
            if (_starting.Count >= Math.Min(MaxStarting, Node.MaxHttpConnections)
                || _starting.Count(address.Equals) >= MaxStartingPerAddress)
                return false;
            _starting.Add(address);
            return true;
        }
    }

    private async Task AcceptAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                var socket = await _listener.AcceptAsync(_stop.Token);
                var address = ((IPEndPoint)socket.RemoteEndPoint!).Address;
                address = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
                if (!TryStart(address))
                {
                    socket.Dispose();
                    continue;
                }
                var serving = Task.Run(() => new SqlPortClient(this, socket, address).ServeAsync(_stop.Token));
                _tasks[serving] = true;
                _ = serving.ContinueWith(done => _tasks.TryRemove(done, out _), TaskScheduler.Default);
            }
            catch (Exception failure) when (failure is SocketException or OperationCanceledException)
            {
                // The process may be out of descriptors for a while.
                await Task.Delay(100, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
