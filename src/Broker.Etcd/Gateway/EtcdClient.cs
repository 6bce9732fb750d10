using System.Text.Json.Nodes;

namespace Millrace.Broker.Etcd.Gateway;

/// <summary>
/// Calls an etcd cluster through one of its members, and looks for a better one when a call fails. Thread-safe.
/// <para>1. A call is sent at most once, so a write is never applied twice.</para>
/// <para>2. A member that accepts connections is left only for one that has just served a read. Calls also fail on a
/// healthy member during an election, and the next member may be the former leader, whose disk hangs.</para>
/// </summary>
/// <param name="present">Returns the members to use now. The caller owns them.</param>
internal sealed class EtcdClient(Func<IReadOnlyList<EtcdEndpoint>> present)
{
    private const int SearchIntervalMs = 250;

    private int _current;
    private long _searchedAt;

    /// <summary>Returns to the first endpoint, which is a voter's own member, if that serves.</summary>
    public async Task PreferFirstAsync(CancellationToken stop)
    {
        if (present() is [var first, ..] && await ServesAsync(first, stop))
            Volatile.Write(ref _current, 0);
    }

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
                if (failure.WasNeverSent)
                    Interlocked.CompareExchange(ref _current, (index + 1) % endpoints.Count, index);
                else if (endpoints.Count > 1)
                    _ = SearchAsync(endpoints, stop);
                if (!failure.WasNeverSent || tried == endpoints.Count)
                    throw;
            }
        }
    }

    /// <summary>Only a member that reaches its leader responds to a read. The key need not exist.</summary>
    private static async Task<bool> ServesAsync(EtcdEndpoint member, CancellationToken stop)
    {
        try
        {
            await member.CallAsync("kv/range", new() { ["key"] = Convert.ToBase64String("/millrace"u8) }, stop);
            return true;
        }
        catch (EtcdException)
        {
            return false;
        }
    }

    /// <summary>Asks all members at once, and changes to the first that serves.</summary>
    private async Task SearchAsync(IReadOnlyList<EtcdEndpoint> endpoints, CancellationToken stop)
    {
        var (last, now) = (Volatile.Read(ref _searchedAt), Environment.TickCount64);
        if (now < last + SearchIntervalMs || Interlocked.CompareExchange(ref _searchedAt, now, last) != last)
            return;
        var served = 0;
        await Task.WhenAll(endpoints.Select(async (endpoint, index) =>
        {
            if (await ServesAsync(endpoint, stop) && Interlocked.Increment(ref served) == 1)
                Volatile.Write(ref _current, index);
        }));
    }
}
