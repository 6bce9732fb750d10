using System.Diagnostics;
using System.Text;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Groups;

/// <summary>
/// A member of a classic consumer group, with eager rebalances. A join occupies the router's connection to the
/// coordinator. Heartbeats and commits may overlap each other, but not a join.
/// </summary>
public sealed class GroupConsumer(
    RequestRouter router, string group, TimeSpan sessionTimeout, TimeSpan rebalanceTimeout)
{
    private const string Assignor = "roundrobin";
    private static readonly byte[] ThisProcess = Guid.NewGuid().ToByteArray();
    private byte[]? _userData;
    private string _id = "";
    private int _generation = -1;
    private long _heardAt;

    /// <summary>
    /// Whether the coordinator answered so recently that the session cannot have expired. It is false for a process
    /// that wakes from a long pause.
    /// </summary>
    public bool IsFresh => Stopwatch.GetElapsedTime(Volatile.Read(ref _heardAt)) < sessionTimeout * 0.8;

    /// <summary>Whether an error means that the member must join again.</summary>
    public static bool NeedsJoin(ErrorCode error) =>
        error is ErrorCode.RebalanceInProgress or ErrorCode.IllegalGeneration or ErrorCode.UnknownMemberId;

    /// <summary>
    /// Removes the members that an earlier process of a node has left behind, so that a join need not wait for their
    /// sessions to expire. This member's subscriptions then name its node and process. Only the first call counts.
    /// </summary>
    /// <param name="node">Identifies a node of which only one process can run.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    public async Task ReplacePredecessorsAsync(string node, CancellationToken cancellation)
    {
        if (_userData is not null)
            return;
        var mark = Encoding.UTF8.GetBytes($"millrace node {node} process ");
        var described = await CallAsync<DescribeGroupsResponse>(ApiKey.DescribeGroups,
            new DescribeGroupsRequest { Groups = [group] }, 5, all => all.Groups[0].ErrorCode, cancellation);
        foreach (var dead in described.Groups[0].Members.Where(member =>
            member.MemberMetadata.Span.IndexOf(mark) >= 0 && !member.MemberMetadata.Span.EndsWith(ThisProcess)))
            await RemoveAsync(dead.MemberId, cancellation);
        _userData = [.. mark, .. ThisProcess];
    }

    /// <summary>Joins, and returns this member's partitions.</summary>
    /// <param name="partitions">All partitions of the subscribed topics.</param>
    /// <param name="cancellation">Cancels the wait for the other members.</param>
    public async Task<IReadOnlyList<TopicPartition>> JoinAsync(
        IReadOnlyList<TopicPartition> partitions, CancellationToken cancellation)
    {
        var subscription = ConsumerProtocol.Subscription([.. partitions.Select(id => id.Topic).Distinct()], _userData);
        while (true)
        {
            var joined = await CallAsync<JoinGroupResponse>(ApiKey.JoinGroup, new JoinGroupRequest
            {
                GroupId = group,
                MemberId = _id,
                SessionTimeoutMs = (int)sessionTimeout.TotalMilliseconds,
                RebalanceTimeoutMs = (int)rebalanceTimeout.TotalMilliseconds,
                ProtocolType = "consumer",
                Protocols = [new() { Name = Assignor, Metadata = subscription }],
            }, 5, response => response.ErrorCode, cancellation);
            if (joined.ErrorCode is ErrorCode.None or ErrorCode.MemberIdRequired or ErrorCode.UnknownMemberId)
                _id = joined.ErrorCode == ErrorCode.UnknownMemberId ? "" : joined.MemberId;
            if (joined.ErrorCode == ErrorCode.MemberIdRequired || NeedsJoin(joined.ErrorCode))
                continue;
            ClusterException.Check(joined.ErrorCode, $"group {group}");
            _generation = joined.GenerationId;
            if (await SyncAsync(joined, partitions, cancellation) is { } assigned)
                return assigned;
        }
    }

    /// <summary>Returns NONE, or an error for which <see cref="NeedsJoin"/> holds.</summary>
    public async Task<ErrorCode> HeartbeatAsync(CancellationToken cancellation)
    {
        var sentAt = Stopwatch.GetTimestamp();
        var error = (await CallAsync<HeartbeatResponse>(ApiKey.Heartbeat,
            new HeartbeatRequest { GroupId = group, GenerationId = _generation, MemberId = _id }, 3,
            response => response.ErrorCode, cancellation)).ErrorCode;
        if (!NeedsJoin(error))
            ClusterException.Check(error, $"group {group}");
        Volatile.Write(ref _heardAt, error is ErrorCode.None or ErrorCode.RebalanceInProgress ? sentAt : 0);
        return error;
    }

    /// <exception cref="ClusterException">The commit is refused, for example because the member was
    /// replaced.</exception>
    public Task CommitAsync(
        IEnumerable<KeyValuePair<TopicPartition, GroupOffset>> offsets, CancellationToken cancellation) =>
        new GroupOffsets(router, group).CommitAsync(offsets, _generation, _id, cancellation);

    /// <summary>Lets the others take the partitions at once.</summary>
    public Task LeaveAsync(CancellationToken cancellation) =>
        _id.Length == 0 ? Task.CompletedTask : RemoveAsync(_id, cancellation);

    private Task<LeaveGroupResponse> RemoveAsync(string member, CancellationToken cancellation) =>
        CallAsync<LeaveGroupResponse>(ApiKey.LeaveGroup, new LeaveGroupRequest { GroupId = group, MemberId = member },
            2, response => response.ErrorCode, cancellation);

    /// <summary>Returns null if another rebalance has begun.</summary>
    private async Task<List<TopicPartition>?> SyncAsync(
        JoinGroupResponse joined, IReadOnlyList<TopicPartition> partitions, CancellationToken cancellation)
    {
        var dealt = ConsumerProtocol.Assign(
            joined.Members.Select(member => (member.MemberId, member.Metadata)), partitions);
        var sentAt = Stopwatch.GetTimestamp();
        var synced = await CallAsync<SyncGroupResponse>(ApiKey.SyncGroup, new SyncGroupRequest
        {
            GroupId = group,
            GenerationId = _generation,
            MemberId = _id,
            Assignments = joined.Members.ConvertAll(member => new SyncGroupRequest.MemberAssignment
            {
                MemberId = member.MemberId,
                Assignment = ConsumerProtocol.Assignment(dealt[member.MemberId]),
            }),
        }, 3, response => response.ErrorCode, cancellation);
        if (NeedsJoin(synced.ErrorCode))
            return null;
        ClusterException.Check(synced.ErrorCode, $"group {group}");
        Volatile.Write(ref _heardAt, sentAt);
        return ConsumerProtocol.ReadAssignment(synced.Assignment);
    }

    private Task<TResponse> CallAsync<TResponse>(
        ApiKey key, IMessage message, short version, Func<TResponse, ErrorCode> errorOf, CancellationToken cancellation)
        where TResponse : IMessage, new() => router.CoordinatorAsync(CoordinatorKey.Group, group,
        new Request<TResponse>(key, message, version, errorOf)
        {
            BrokerWait = key is ApiKey.JoinGroup or ApiKey.SyncGroup ? rebalanceTimeout : default,
        }, cancellation);
}
