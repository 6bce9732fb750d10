using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Admin.Settings;

/// <summary>
/// The controller confirms a change before all brokers have applied it. Waiting for them lets the caller's next
/// request, which may go to any broker, see the change.
/// </summary>
internal static class Propagation
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Repeats a request at each broker until the response shows the change. The change is already committed, so a
    /// broker that refuses the request, is unreachable or stays behind ends the wait without an error.
    /// </summary>
    public static async Task UntilBrokersShowAsync<TResponse>(
        this RequestRouter router, Request<TResponse> request, Func<TResponse, bool> showsChange,
        CancellationToken cancellation)
        where TResponse : IMessage, new()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        try
        {
            var cluster = await router.MetadataAsync([], timeout.Token);
            await Task.WhenAll(cluster.Brokers.Select(broker => UntilShownAsync(broker.NodeId)));
        }
        catch (Exception away) when (away is ClusterException or IOException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
        }

        async Task UntilShownAsync(int broker)
        {
            var backoff = new Backoff(router.Settings, Timeout);
            while (!backoff.IsExpired)
            {
                var response = await router.BrokerAsync(broker, request, timeout.Token);
                if (request.ErrorOf(response) != ErrorCode.None || showsChange(response))
                    return;
                await backoff.WaitAsync(timeout.Token);
            }
        }
    }
}
