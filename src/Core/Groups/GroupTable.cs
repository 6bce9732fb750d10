using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol;

namespace Millrace.Core.Groups;

/// <summary>
/// The groups of one shard by id, their deadline queue, and the cluster image they use. Owned by a
/// <see cref="GroupCoordinator"/> and shared with its handlers of each group type.
/// <para>1. An id identifies one group of one type.</para>
/// <para>2. A draft is a group whose first records are being appended. It carries the state that records lack
/// (deadlines, parked requests) and becomes the group when they are replayed. If the append fails, the whole table is
/// dropped.</para>
/// <para>3. No request creates a group or member beyond the limits, but the log is always loaded in full.</para>
/// </summary>
internal sealed class GroupTable(int maxGroups, long maxMemberBytes)
{
    private readonly Dictionary<string, Group> _groups = [];
    private readonly Dictionary<string, Group> _drafts = [];
    private readonly PriorityQueue<Group, Instant> _deadlines = new();
    private long _freeMemberBytes; // free at the last count, minus later reservations

    /// <summary>The latest published image of topics and configs.</summary>
    public ClusterImage Image { get; set; } = ClusterImage.Empty;

    public int Count => _groups.Count;

    public IEnumerable<string> Ids => _groups.Keys;

    public IEnumerable<Group> Groups => _groups.Values;

    /// <summary>The approximate memory that the members of all groups use.</summary>
    public long MemberBytes => _groups.Values.Sum(group => group.MemberBytes);

    /// <summary>True if the last member that needed memory was rejected.</summary>
    public bool IsFullOfMembers { get; private set; }

    public Group? Find(string groupId) => _groups.GetValueOrDefault(groupId);

    /// <summary>The group, if it is one of this kind.</summary>
    public T? Find<T>(string groupId)
        where T : Group => _groups.GetValueOrDefault(groupId) as T;

    /// <summary>Returns an error if the group is new and the group limit is reached; otherwise null.</summary>
    public ApiError? RefusalOf(string groupId) => _groups.Count < maxGroups || _groups.ContainsKey(groupId) ? null
        : new ApiError(
            ErrorCode.GroupMaxSizeReached,
            "Too many groups: delete some, or raise group.coordinator.max.groups.");

    /// <summary>Checks the group limit and reserves memory for a member of the given size; null on success.</summary>
    public ApiError? RefusalOfMember(
        string groupId, string memberId, string? instanceId, long bytes = Group.BytesPerMember)
    {
        if (RefusalOf(groupId) is { } refusal)
            return refusal;
        bytes -= Find(groupId)?.BytesOf(memberId, instanceId) ?? 0;
        if (bytes <= 0)
            return null;
        if (bytes > _freeMemberBytes)
            _freeMemberBytes = maxMemberBytes - MemberBytes;
        IsFullOfMembers = bytes > _freeMemberBytes;
        if (IsFullOfMembers)
        {
            return new ApiError(
                ErrorCode.GroupMaxSizeReached,
                "Group members have reached their memory limit: raise group.coordinator.max.member.bytes.");
        }

        _freeMemberBytes -= bytes;
        return null;
    }

    public void Add(Group group) => _groups.Add(group.GroupId, group);

    public bool Remove(string groupId) => _groups.Remove(groupId);

    /// <summary>Holds a new group until its first record is replayed, which happens right after this call.</summary>
    public void Draft(Group group) => _drafts[group.GroupId] = group;

    /// <summary>Discards the draft of a request that was rejected.</summary>
    public void DropDraft(string groupId) => _drafts.Remove(groupId);

    /// <summary>
    /// Returns the group for a record of type <typeparamref name="T"/>: the existing one, or else the draft or a new
    /// one, which replaces any group of another type.
    /// </summary>
    public T GetOrAdd<T>(string groupId, Func<string, T> create)
        where T : Group
    {
        if (_groups.GetValueOrDefault(groupId) is T present)
            return present;
        if (TryAddDraft<T>(groupId))
            return (T)_groups[groupId];
        var group = create(groupId);
        _groups[groupId] = group;
        return group;
    }

    /// <summary>Promotes the draft of this type to the group, if there is one.</summary>
    public bool TryAddDraft<T>(string groupId)
        where T : Group
    {
        if (_drafts.GetValueOrDefault(groupId) is not T draft)
            return false;
        _drafts.Remove(groupId);
        _groups[groupId] = draft;
        return true;
    }

    /// <summary>Schedules the group to be checked no later than the deadline.</summary>
    public void Arm(Group group, Instant deadline)
    {
        if (deadline >= group.ArmedAt)
            return;
        group.ArmedAt = deadline;
        _deadlines.Enqueue(group, deadline);
    }

    /// <summary>Dequeues the next group that is due and disarms it.</summary>
    public bool TryTakeDue(Instant now, out Group due)
    {
        while (_deadlines.TryPeek(out var group, out var deadline) && deadline <= now)
        {
            _deadlines.Dequeue();
            if (deadline != group.ArmedAt)
                continue;
            group.ArmedAt = Instant.Never;
            if (Find(group.GroupId) != group)
                continue;
            due = group;
            return true;
        }

        due = null!;
        return false;
    }

    /// <summary>When the next group is due.</summary>
    public Instant NextDeadline => _deadlines.TryPeek(out _, out var deadline) ? deadline : Instant.Never;
}
