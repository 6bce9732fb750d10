using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Core.Groups.Modern;

/// <summary>
/// The state of a group with broker-side assignment (KIP-848, 932, 1071): members, epochs, target assignment and
/// deadlines. The <see cref="GroupTable"/> owns it; the handler of its type makes the decisions.
/// <para>There are three epochs. The group epoch rises with each change of members, subscriptions or topics. The target
/// assignment is computed for one group epoch. Each member epoch converges on that one independently, through
/// heartbeats.</para>
/// <para>1. Only replay changes members, epochs and targets.</para>
/// <para>2. Deadlines are in memory only: after a reload every member gets a full session timeout.</para>
/// <para>3. An instance id belongs to one member.</para>
/// <para>4. The target epoch never exceeds the group epoch.</para>
/// </summary>
/// <typeparam name="TMember">A member's stored state.</typeparam>
/// <typeparam name="TTarget">A member's target assignment; immutable.</typeparam>
internal abstract class ModernGroup<TMember, TTarget>(string groupId) : Group(groupId)
    where TMember : ModernMember
    where TTarget : class
{
    /// <summary>The epoch of a group that has no epoch record yet.</summary>
    public const int FirstEpoch = 1;

    private readonly Dictionary<string, TMember> _members = [];
    private readonly Dictionary<string, string> _instances = [];
    private readonly Dictionary<string, TTarget> _targets = [];
    private readonly Dictionary<string, Deadlines> _deadlines = [];

    /// <summary>The group epoch.</summary>
    public int Epoch { get; private set; } = FirstEpoch;

    /// <summary>The hash of the subscribed topics at the start of the epoch; 0 if there were none.</summary>
    public long MetadataHash { get; private set; }

    /// <summary>The group epoch for which the target assignment was computed.</summary>
    public int TargetEpoch { get; private set; } = FirstEpoch;

    /// <summary>When the target assignment was computed; 0 if not recorded.</summary>
    public Instant TargetSince { get; private set; } = new(0);

    public override string ProtocolType => TypeName;

    public override bool IsEmpty => _members.Count == 0;

    public override int MemberCount => _members.Count;

    public int Count => _members.Count;

    /// <summary>The members, in an order that may change on reload.</summary>
    public IEnumerable<TMember> Members => _members.Values;

    public override string StateName =>
        IsEmpty ? "Empty"
        : Epoch > TargetEpoch ? "Assigning"
        : _members.Values.All(member => member.IsReconciledTo(TargetEpoch)) ? "Stable"
        : "Reconciling";

    public TMember? Find(string memberId) => _members.GetValueOrDefault(memberId);

    public TMember? FindStatic(string instanceId) =>
        _instances.TryGetValue(instanceId, out var memberId) ? _members[memberId] : null;

    public override long BytesOf(string memberId, string? instanceId) =>
        (Find(memberId) ?? (instanceId is null ? null : FindStatic(instanceId))) is null ? 0 : BytesPerMember;

    /// <summary>The member's target assignment; null if none was computed.</summary>
    public TTarget? FindTarget(string memberId) => _targets.GetValueOrDefault(memberId);

    /// <summary>The ids that have a target assignment record, including those that are not members.</summary>
    public IEnumerable<string> Targeted => _targets.Keys;

    /// <summary>Replay: adds or replaces a member.</summary>
    public virtual void Put(TMember member)
    {
        if (_members.GetValueOrDefault(member.MemberId)?.InstanceId is { } former && former != member.InstanceId)
            Release(former, member.MemberId);
        _members[member.MemberId] = member;
        if (member.InstanceId is { } instanceId)
            _instances[instanceId] = member.MemberId;
    }

    /// <summary>Replay: removes a member and its deadlines.</summary>
    public virtual void Remove(string memberId)
    {
        if (_members.Remove(memberId, out var member) && member.InstanceId is { } instanceId)
            Release(instanceId, memberId);
        _deadlines.Remove(memberId);
    }

    /// <summary>Replay: sets the group epoch and the metadata hash.</summary>
    public void SetEpoch(int epoch, long metadataHash) => (Epoch, MetadataHash) = (epoch, metadataHash);

    /// <summary>Replay: sets the epoch and time of the target assignment.</summary>
    public void SetTargetEpoch(int epoch, Instant since) => (TargetEpoch, TargetSince) = (epoch, since);

    /// <summary>Replay: sets a member's target assignment; null removes it.</summary>
    public void SetTarget(string memberId, TTarget? target)
    {
        if (target is null)
            _targets.Remove(memberId);
        else
            _targets[memberId] = target;
    }

    /// <summary>
    /// Validates the epoch that a member sends. The previous epoch is accepted, since the member may have missed one
    /// response, if <paramref name="ownsOnlyAssigned"/> confirms that it owns nothing outside its assignment.
    /// </summary>
    public static ErrorCode ValidateEpoch(TMember member, int epoch, Func<bool> ownsOnlyAssigned) =>
        epoch == member.Epoch || epoch == 0 ? ErrorCode.None
        : epoch < member.Epoch && epoch == member.PreviousEpoch && ownsOnlyAssigned() ? ErrorCode.None
        : ErrorCode.FencedMemberEpoch;

    /// <summary>Checks that the instance id belongs to this member.</summary>
    public ErrorCode ValidateInstance(string instanceId, string memberId) =>
        !_instances.TryGetValue(instanceId, out var owner) ? ErrorCode.UnknownMemberId
        : owner != memberId ? ErrorCode.FencedInstanceId
        : ErrorCode.None;

    /// <summary>Whether a new target assignment is due; at most one is computed per interval.</summary>
    public bool IsAssignmentDue(int epoch, long intervalMs, Instant now) =>
        epoch > TargetEpoch && TargetSince + intervalMs <= now;

    /// <summary>Sets the deadline for the member's next heartbeat.</summary>
    public void RenewSession(string memberId, Instant end) => _deadlines[memberId] =
        _deadlines.GetValueOrDefault(memberId, Deadlines.None) with { Session = end };

    /// <summary>Sets the deadline by which the member must revoke partitions, rejoin or sync.</summary>
    public void BeginRebalance(string memberId, Instant end) => _deadlines[memberId] =
        _deadlines.GetValueOrDefault(memberId, Deadlines.None) with { Rebalance = end };

    /// <summary>Clears the member's rebalance deadline.</summary>
    public void EndRebalance(string memberId)
    {
        if (_deadlines.TryGetValue(memberId, out var running))
            _deadlines[memberId] = running with { Rebalance = Instant.Never };
    }

    public bool IsRebalancing(string memberId) =>
        _deadlines.TryGetValue(memberId, out var running) && running.Rebalance != Instant.Never;

    /// <summary>The members whose session or rebalance timed out, by id in ordinal order.</summary>
    public List<TMember> Expired(Instant now) =>
        [.. _members.Values.Where(member =>
                _deadlines.TryGetValue(member.MemberId, out var running) && running.First <= now)
            .OrderBy(member => member.MemberId, StringComparer.Ordinal)];

    public override Instant NextDeadline()
    {
        var next = Instant.Never;
        foreach (var (memberId, running) in _deadlines)
            if (_members.ContainsKey(memberId))
                next = Instant.Min(next, running.First);
        return next;
    }

    private void Release(string instanceId, string memberId)
    {
        if (_instances.GetValueOrDefault(instanceId) == memberId)
            _instances.Remove(instanceId);
    }

    private readonly record struct Deadlines(Instant Session, Instant Rebalance)
    {
        public static readonly Deadlines None = new(Instant.Never, Instant.Never);

        public Instant First => Instant.Min(Session, Rebalance);
    }
}
