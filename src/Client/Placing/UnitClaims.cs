using Millrace.Client.Producing;

namespace Millrace.Client.Placing;

/// <summary>Claims and releases units for one worker, which follows the topic. Thread-safe.</summary>
/// <param name="format">Returns the record of a probe, a claim or a release.</param>
public sealed class UnitClaims(PlacementTopic service, Func<PlacementEvent, PlainRecord> format)
{
    /// <summary>How long the owner of a unit that has its own heartbeat may be silent.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan LastChance = TimeSpan.FromSeconds(2);

    /// <summary>Spreads the workers' claims, so that the first is usually read before a second is written.</summary>
    private readonly TimeSpan _turn = TimeSpan.FromMilliseconds(service.Current.Self.NodeId % 5 * 150);

    /// <summary>Returns once the placement is at least as new as this call. Retries until then.</summary>
    public async Task CatchUpAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await service.WriteAsync(format(new Probed()), cancellation);
                return;
            }
            catch (IOException)
            {
                await Task.Delay(PlacementTopic.RetryPause, service.Time, cancellation);
            }
        }
    }

    /// <summary>
    /// Stands by until this worker owns a unit whose owner renews it by itself, every second. An owner is replaced only
    /// if it stays silent for a while in which this worker could write, so an outage of the topic moves nothing.
    /// </summary>
    /// <exception cref="IOException">A claim may or may not be stored.</exception>
    public async Task<Ownership> AcquireAsync(string unit, CancellationToken cancellation)
    {
        while (true)
        {
            if (service.Current.Mine(unit) is { } held)
                return held;
            await StandByAsync(unit, cancellation);
        }
    }

    /// <summary>Claims the units that fall to this worker, whose heartbeats must then renew them.</summary>
    /// <exception cref="IOException">A claim may or may not be stored.</exception>
    public async Task ClaimShareAsync(IReadOnlyCollection<string> units, CancellationToken cancellation)
    {
        if (service.Current.ToClaim(units).Count == 0)
            return;
        await CatchUpAsync(cancellation); // What was read so far may be old, if this process was frozen.
        while (service.Current.ToClaim(units) is [var unit, ..])
            await service.WriteAsync(format(new Claimed(unit, service.Current.Self)), cancellation);
    }

    /// <summary>Lets another worker take a unit at once, if this one holds it.</summary>
    /// <exception cref="IOException">The release may or may not be stored.</exception>
    public Task ReleaseAsync(string unit, CancellationToken cancellation) => service.Current.Mine(unit) is { } held
        ? service.WriteAsync(format(new Released(unit, held)), cancellation) : Task.CompletedTask;

    /// <summary>Whether it is known that the ownership has ended, or that another node has had the unit.</summary>
    public bool IsLost(string unit, Ownership held) => service.Current.Mine(unit)?.Tenure != held.Tenure;

    /// <summary>Returns once the topic has confirmed an ownership. If it is lost, waits until cancelled.</summary>
    public async Task ConfirmAsync(string unit, Ownership held, CancellationToken cancellation)
    {
        await CatchUpAsync(cancellation);
        await service.UntilAsync(() => !IsLost(unit, held), cancellation);
    }

    private async Task StandByAsync(string unit, CancellationToken cancellation)
    {
        var self = service.Current.Self;
        var seen = service.Current.Holds.GetValueOrDefault(unit);
        if (seen is { IsReleased: true })
        {
            await Task.Delay(_turn, service.Time, cancellation);
        }
        else if (seen is not null && seen.Ownership.Owner.NodeId != self.NodeId)
        {
            if (service.Now - seen.HeardAt < Silence)
            {
                await Task.Delay(PlacementTopic.RetryPause, service.Time, cancellation);
                return;
            }

            await CatchUpAsync(cancellation);
            await Task.Delay(LastChance + _turn, service.Time, cancellation);
        }

        await CatchUpAsync(cancellation);
        if (ReferenceEquals(service.Current.Holds.GetValueOrDefault(unit), seen))
            await service.WriteAsync(format(new Claimed(unit, self)), cancellation);
    }
}
