using System.Collections.Immutable;

namespace Millrace.Client.Placing;

/// <summary>
/// Which workers are alive and who holds each unit, as one worker has read it. A pure function of the records.
/// 1. A unit's epoch only grows.
/// 2. Its tenure stays the same only while no other node claims it. Compaction can end a tenure early for a reader, but
/// never joins two.
/// 3. Silence is counted in the reader's own heartbeats, so an outage of the topic or a pause of the reader moves
/// nothing.
/// </summary>
public sealed record Placement(Worker Self)
{
    /// <summary>A worker or a hold is dead after this many beats without a sign of it.</summary>
    public const int MaxSilentBeats = 5;

    /// <summary>A heartbeat that comes sooner, to report a change, is not counted.</summary>
    private static readonly TimeSpan MinBeat = TimeSpan.FromMilliseconds(900);

    public ImmutableSortedDictionary<string, Hold> Holds { get; private init; } =
        ImmutableSortedDictionary.Create<string, Hold>(StringComparer.Ordinal);

    /// <summary>The number of this worker's own heartbeats that it has read back.</summary>
    public long Beats { get; private init; }

    /// <summary>The last heartbeat of each live worker, in the order of the node ids.</summary>
    public IReadOnlyList<Announced> Live =>
    [
        .. Members.Values.Where(member => !member.HasLeft && !IsSilent(member.Beat)).Select(member => member.Last),
    ];

    private ImmutableSortedDictionary<int, Member> Members { get; init; } =
        ImmutableSortedDictionary<int, Member>.Empty;

    private TimeSpan BeatAt { get; init; }

    /// <param name="now">The reader's monotonic clock.</param>
    public Placement After(PlacementEvent news, long offset, TimeSpan now) => news switch
    {
        Claimed claim => With(claim.Unit, OwnershipOf(claim, offset), isReleased: false, now),
        Renewed renewal => With(renewal.Unit, renewal.Ownership, isReleased: false, now),
        Released release => With(release.Unit, release.Ownership, isReleased: true, now),
        Announced beat => Counting(beat.Worker, now).With(beat, hasLeft: false),
        Left left => With(new Announced(left.Worker), hasLeft: true),
        _ => this,
    };

    /// <summary>This worker's hold on a unit; null if it has none.</summary>
    public Ownership? Mine(string unit) =>
        Holds.GetValueOrDefault(unit) is { IsReleased: false, Ownership: var held } && held.Owner == Self ? held : null;

    /// <summary>The holder of a unit, unless it is silent, has left or was restarted.</summary>
    public Worker? LiveOwner(string unit)
    {
        if (Holds.GetValueOrDefault(unit) is not { IsReleased: false } hold || IsSilent(hold.Beat))
            return null;
        var owner = hold.Ownership.Owner;
        var isGone = Members.TryGetValue(owner.NodeId, out var member)
            && (member.HasLeft || member.Last.Worker != owner);
        return isGone ? null : owner;
    }

    private bool IsSilent(long beat) => Beats - beat >= MaxSilentBeats;

    private Ownership OwnershipOf(Claimed claim, long offset)
    {
        var before = Holds.GetValueOrDefault(claim.Unit)?.Ownership;
        var isSameNode = before?.Owner.NodeId == claim.Worker.NodeId;
        return new Ownership(claim.Worker, offset, isSameNode ? before!.Tenure : offset);
    }

    private Placement With(string unit, Ownership ownership, bool isReleased, TimeSpan now)
    {
        var before = Holds.GetValueOrDefault(unit);
        var isPast = ownership.Epoch < before?.Ownership.Epoch
            || (before is { IsReleased: true } && ownership.Epoch == before.Ownership.Epoch);
        if (isPast)
            return this;
        return this with { Holds = Holds.SetItem(unit, new Hold(ownership, isReleased, now, Beats)) };
    }

    private Placement With(Announced beat, bool hasLeft) =>
        this with { Members = Members.SetItem(beat.Worker.NodeId, new Member(beat, hasLeft, Beats)) };

    private Placement Counting(Worker worker, TimeSpan now)
    {
        var counts = worker == Self && (Beats == 0 || now - BeatAt >= MinBeat);
        return counts ? this with { Beats = Beats + 1, BeatAt = now } : this;
    }

    private sealed record Member(Announced Last, bool HasLeft, long Beat);
}

/// <summary>The newest ownership of a unit.</summary>
/// <param name="HeardAt">When the reader last read a record of the owner about the unit, on its own clock.</param>
/// <param name="Beat">The reader's <see cref="Placement.Beats"/> at that time.</param>
public sealed record Hold(Ownership Ownership, bool IsReleased, TimeSpan HeardAt, long Beat);
