using Millrace.Client.Connections;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Routing;

/// <summary>
/// Asynchronous calls to one broker, one at a time. The connection opens on first use and reopens after a failure. A
/// request is never resent here, because only the caller knows whether that is safe. Thread-safe.
/// </summary>
public sealed class BrokerLink(BrokerEndpoint endpoint) : IDisposable
{
    private readonly SemaphoreSlim _mutex = new(1);
    private CancellationTokenSource _abort = new();
    private BrokerConnection? _connection;
    private long _failedAt;
    private bool _hasConnected;

    public BrokerEndpoint Endpoint => endpoint;

    /// <summary>True if the address comes from cluster metadata; false for a bootstrap address.</summary>
    public bool IsAdvertised { get; init; }

    /// <summary>The tick count when the last call failed or was abandoned; 0 if it succeeded.</summary>
    internal long FailedAt => Volatile.Read(ref _failedAt);

    /// <exception cref="ClusterUnreachableException">The broker is unreachable or uses another protocol.</exception>
    public async Task<TResponse> CallAsync<TResponse>(Request<TResponse> request, CancellationToken cancellation)
        where TResponse : IMessage, new()
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Volatile.Read(ref _abort).Token);
        var isOwner = false;
        try
        {
            await _mutex.WaitAsync(stop.Token);
            isOwner = true;
            var response = await ExchangeAsync(await ConnectAsync(stop.Token), request, stop);
            Volatile.Write(ref _failedAt, 0);
            return response;
        }
        catch (Exception e) when (e is ClusterUnreachableException or OperationCanceledException)
        {
            Volatile.Write(ref _failedAt, Environment.TickCount64);
            if (isOwner)
                Drop(); // The abandoned response could still arrive.
            cancellation.ThrowIfCancellationRequested();
            if (e is ClusterUnreachableException)
                throw;
            throw ClusterUnreachableException.NoResponse(endpoint.Address, "the request timed out", e);
        }
        finally
        {
            if (isOwner)
                _mutex.Release();
        }
    }

    /// <summary>Returns a separate link to the same broker, for a caller that must not wait for other calls.</summary>
    public BrokerLink Another() => new(endpoint) { IsAdvertised = IsAdvertised };

    /// <summary>Closes the connection. Calls in progress fail.</summary>
    public void Dispose()
    {
        Abort();
        _connection?.Abort();
    }

    /// <summary>Fails the calls that are running or waiting. Later calls reconnect.</summary>
    internal void Abort() => Interlocked.Exchange(ref _abort, new CancellationTokenSource()).Cancel();

    private async Task<TResponse> ExchangeAsync<TResponse>(
        BrokerConnection connection, Request<TResponse> request, CancellationTokenSource stop)
        where TResponse : IMessage, new()
    {
        if (connection.Version(request.Key, request.Highest) < request.Lowest)
            throw ClusterException.Of(ErrorCode.UnsupportedVersion, $"{request.Key}");
        stop.CancelAfter(endpoint.Settings.RequestTimeout + request.BrokerWait);
        try
        {
            connection.Send(request.Key, request.Message, request.Highest);
            return await connection.ReceiveAsync<TResponse>(request.ReusesMemory, stop.Token);
        }
        catch (ClusterUnreachableException) when (connection.Responses == 0 && !endpoint.Settings.UsesSasl)
        {
            if (await Task.Run(() => SaslLogin.Requirement(endpoint, stop.Token), stop.Token) is { } requirement)
                throw requirement;
            throw;
        }
    }

    private async Task<BrokerConnection> ConnectAsync(CancellationToken cancellation)
    {
        if (_connection is { WasThrottled: true })
            await Task.Delay(_connection.Throttle, cancellation);
        if (_connection is { IsStale: false } open
            && (!open.IsExpiring || await Task.Run(() => open.TryRenewSession(cancellation), cancellation)))
            return open;
        Drop();
        try
        {
            _connection = await Task.Run(() => BrokerConnection.Open(endpoint, cancellation), cancellation);
            _hasConnected = true;
            return _connection;
        }
        catch (ClusterUnreachableException e) when (IsAdvertised && !_hasConnected)
        {
            throw new ClusterUnreachableException($"{e.Message}. The cluster advertises this address; check the "
                + "brokers' advertised.listeners", e.InnerException)
            {
                HasRemedy = e.HasRemedy,
            };
        }
    }

    private void Drop()
    {
        _connection?.Dispose();
        _connection = null;
    }
}
