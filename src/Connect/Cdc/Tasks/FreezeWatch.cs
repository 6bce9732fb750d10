using System.Diagnostics;
using Millrace.Client;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>A database has stopped responding on open connections. New ones may work.</summary>
internal sealed class FrozenException(string message) : TimeoutException(message);

/// <summary>
/// Ends an attempt whose connections are open but carry nothing, as behind a hung tunnel or pooler. Its own queries may
/// rightly take minutes, so one more connection of the same age makes requests that never do. That connection can be
/// younger than the freeze, above all if it is shared, so it also searches for a <see cref="LostRequest"/>.
/// </summary>
internal sealed class FreezeWatch(SourceRun run, string product)
{
    private const int MaxSilentSeconds = 20;
    private const int MinIdleSeconds = 10;

    /// <summary>A request on its way looks lost to one probe. Probes are at least two ticks apart.</summary>
    private const int MaxLostProbes = 6;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    /// <exception cref="FrozenException">The attempt was cancelled, because the database did not respond.</exception>
    public async Task RunAsync(Func<CancellationToken, Task> attempt, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var frozen = UntilFrozenAsync(stop.Token);
        var running = attempt(stop.Token);
        await Task.WhenAny(frozen, running);
        await stop.CancelAsync();
        await Task.WhenAll(frozen, running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (frozen.IsCompletedSuccessfully)
            throw new FrozenException($"{product} has not responded on an open connection for {MaxSilentSeconds} s");
        await running;
    }

    /// <summary>Counts ticks instead of reading the clock, so that a pause of this process is no silence.</summary>
    private static async Task<bool> RespondsAsync(Func<CancellationToken, Task> request, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var response = request(stop.Token);
        for (var silent = 0; silent < MaxSilentSeconds && !response.IsCompleted; silent++)
            await SharedTicks.NextAsync(Tick, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (response.IsCompleted || cancellation.IsCancellationRequested)
        {
            await response;
            await SharedTicks.NextAsync(Tick, cancellation);
            return true;
        }
        await stop.CancelAsync();
        await response.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return false;
    }

    private async Task UntilFrozenAsync(CancellationToken cancellation)
    {
        var lost = new LostRequest(Stopwatch.GetTimestamp(), MinIdleSeconds);
        var lostProbes = 0;
        while (true)
        {
            try
            {
                var probe = await run.OpenProbeAsync(cancellation);
                await using var connection = probe.Connection;
                for (var responds = true; responds && lostProbes < MaxLostProbes;)
                    responds = await RespondsAsync(token => SearchAsync(probe, token), cancellation);
                return;
            }
            catch (Exception) when (!cancellation.IsCancellationRequested)
            {
                // The attempt meets and reports an error that concerns it.
            }
            await Task.Delay(Tick, cancellation);
        }

        async Task SearchAsync(Probe probe, CancellationToken token) =>
            lostProbes = await probe.Request(lost, token) ? lostProbes + 1 : 0;
    }
}
