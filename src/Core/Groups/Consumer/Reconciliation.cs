using Millrace.Base;
using Millrace.Core.Groups.Modern;

namespace Millrace.Core.Groups.Consumer;

/// <summary>
/// A member's next step towards the target assignment (KIP-848): revoke the partitions outside its target, then take
/// those that other members have released.
/// </summary>
/// <param name="change">The group's current state, including the holder of each partition.</param>
/// <param name="isSubscribed">Whether the member subscribes to a partition's topic; it gets no others.</param>
/// <param name="owned">The partitions that the member reports as owned; null if not reported.</param>
internal sealed class Reconciliation(
    ConsumerGroupChange change, Func<TopicIdPartition, bool> isSubscribed, HashSet<TopicIdPartition>? owned)
{
    private readonly HashSet<TopicIdPartition>? _owned = owned;

    /// <summary>Returns the member after the step, possibly unchanged.</summary>
    public ConsumerMember Next(ConsumerMember member)
    {
        Invariant.That(change.TargetEpoch <= change.Epoch);
        switch (member.State)
        {
            case MemberState.Stable when member.Epoch == change.TargetEpoch
                && member.Assigned.Keys.All(isSubscribed):
                return member;
            case MemberState.UnrevokedPartitions when Owns(member.PendingRevocation.Keys):
                return GiveUpMore(member);
            case MemberState.UnrevokedPartitions:
                return Step(member, Math.Min(member.Epoch + 1, change.TargetEpoch));
            default:
                return Step(member, member.Epoch);
        }
    }

    /// <summary>Also revokes the partitions of topics that the member unsubscribed from while revoking.</summary>
    private ConsumerMember GiveUpMore(ConsumerMember member)
    {
        var unwanted = member.Assigned.Where(partition => !isSubscribed(partition.Key)).ToList();
        return unwanted.Count == 0 ? member : member with
        {
            PreviousEpoch = member.Epoch,
            Assigned = member.Assigned.RemoveRange(unwanted.Select(partition => partition.Key)),
            PendingRevocation = member.PendingRevocation.AddRange(unwanted),
        };
    }

    private ConsumerMember Step(ConsumerMember member, int epoch)
    {
        var wanted = (change.FindTarget(member.MemberId) ?? []).Where(isSubscribed).ToHashSet();
        var unwanted = member.Assigned.Where(partition => !wanted.Contains(partition.Key)).ToList();
        var kept = unwanted.Count == 0
            ? member.Assigned
            : member.Assigned.RemoveRange(unwanted.Select(partition => partition.Key));
        if (unwanted.Count > 0 && Owns(unwanted.Select(partition => partition.Key)))
            return member with
            {
                PreviousEpoch = member.Epoch,
                Epoch = epoch,
                State = MemberState.UnrevokedPartitions,
                Assigned = kept,
                PendingRevocation = ConsumerMember.Nothing.AddRange(unwanted),
            };
        var assigned = kept.ToBuilder();
        var isAllFree = true;
        foreach (var partition in wanted.Where(partition => !kept.ContainsKey(partition)))
        {
            var isFree = change.HolderOf(partition) is not { } holder || holder == member.MemberId;
            isAllFree &= isFree;
            if (isFree)
                assigned.Add(partition, change.TargetEpoch);
        }

        return member with
        {
            PreviousEpoch = member.Epoch,
            Epoch = change.TargetEpoch,
            State = isAllFree ? MemberState.Stable : MemberState.UnreleasedPartitions,
            Assigned = assigned.ToImmutable(),
            PendingRevocation = ConsumerMember.Nothing,
        };
    }

    /// <summary>
    /// Whether the member owns any of the partitions; assumed true if it did not report what it owns.
    /// </summary>
    private bool Owns(IEnumerable<TopicIdPartition> partitions) => _owned is null || partitions.Any(_owned.Contains);
}
