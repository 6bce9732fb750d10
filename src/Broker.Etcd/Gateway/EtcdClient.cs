using System.Text.Json.Nodes;

namespace Millrace.Broker.Etcd.Gateway;

/// <summary>
/// Calls an etcd cluster through one of its members, and changes to the next when that one fails. Thread-safe.
/// <para>1. A call is sent at most once, so a write is never applied twice.</para>
/// </summary>
/// <param name="present">Returns the members to use now. The caller owns them.</param>
internal sealed class EtcdClient(Func<IReadOnlyList<EtcdEndpoint>> present)
{
    private int _current;

    /// <summary>Returns to the first endpoint, which is a voter's own member.</summary>
    public void PreferFirst() => Volatile.Write(ref _current, 0);

    /// <exception cref="EtcdException">The call failed or timed out.</exception>
    public async Task<JsonNode> CallAsync(string path, JsonObject request, CancellationToken stop)
    {
        JsonNode? response = null;
        await UseAsync(async endpoint => response = await endpoint.CallAsync(path, request, stop), stop);
        return response!;
    }

    /// <exception cref="EtcdException">The stream broke or could not be opened.</exception>
    public Task StreamAsync(string path, JsonObject request, Func<JsonNode?, bool> take, CancellationToken stop) =>
        UseAsync(endpoint => endpoint.StreamAsync(path, request, take, stop), stop);

    /// <summary>Runs calls on one member. They are repeated on the next only if one could not be sent.</summary>
    /// <exception cref="EtcdException">A call failed or timed out.</exception>
    public async Task UseAsync(Func<EtcdEndpoint, Task> call, CancellationToken stop)
    {
        var endpoints = present();
        if (endpoints.Count == 0)
            throw new EtcdException("no voter has been found") { WasNeverSent = true };
        var first = Volatile.Read(ref _current);
        if (first >= endpoints.Count)
            Volatile.Write(ref _current, first = 0);
        for (var tried = 1; ; tried++)
        {
            var index = (first + tried - 1) % endpoints.Count;
            try
            {
                await call(endpoints[index]);
                return;
            }
            catch (EtcdException failure) when (!stop.IsCancellationRequested)
            {
                Interlocked.CompareExchange(ref _current, (index + 1) % endpoints.Count, index);
                if (!failure.WasNeverSent || tried == endpoints.Count)
                    throw;
            }
        }
    }
}
