using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared.Sequences;

namespace Millrace.Simulation.Quick;

/// <summary>A member of any kind of group. It sends heartbeats until it leaves, and reads nothing.</summary>
internal sealed class QuickMember(World world, string name, string kind) : QuickClient(world, name)
{
    private const int TimeoutMs = 60_000;
    private const int LeaveEpoch = -1;
    private const string Shuffle = "repartition";

    private static readonly List<string> Topics = [Sequence.Lasting, Sequence.Passing];

    private List<ConsumerGroupHeartbeatRequest.TopicPartition> _partitions = [];
    private List<StreamsGroupHeartbeatRequest.TaskIds> _tasks = [];
    private Task _work = Task.CompletedTask;
    private bool _isLeaving;

    public string Kind => kind;

    public string Id { get; private set; } = kind == Sequence.Classic ? "" : name;

    public int Epoch { get; private set; }

    /// <summary>Its partitions or tasks. A classic member has one entry for each member of its generation.</summary>
    public List<string> Held { get; private set; } = [];

    public void Join() => _work = Work();

    public Task Leave()
    {
        _isLeaving = true;
        return _work;
    }

    protected override async Task Work()
    {
        await FindCoordinator(kind, type: 0);
        await Beat();
        while (!_isLeaving)
        {
            await Pause(20, 100);
            await Beat();
        }

        Epoch = LeaveEpoch;
        await Beat();
    }

    private Task Beat() => kind switch
    {
        Sequence.Classic => BeatClassic(),
        Sequence.Consumer => BeatConsumer(),
        Sequence.Share => BeatShare(),
        _ => BeatStreams(),
    };

    private async Task BeatClassic()
    {
        if (Epoch == LeaveEpoch)
        {
            await Until<LeaveGroupResponse>(
                ApiKey.LeaveGroup, 4, new LeaveGroupRequest { GroupId = kind, Members = [new() { MemberId = Id }] });
            return;
        }

        var beat = new HeartbeatRequest { GroupId = kind, MemberId = Id, GenerationId = Epoch };
        if (Held.Count == 0 || await Until<HeartbeatResponse>(
            ApiKey.Heartbeat, 4, beat, null, ErrorCode.RebalanceInProgress) is not { ErrorCode: ErrorCode.None })
            await Rejoin();
    }

    private async Task Rejoin()
    {
        Held = [];
        var request = new JoinGroupRequest
        {
            GroupId = kind,
            MemberId = Id,
            SessionTimeoutMs = TimeoutMs,
            RebalanceTimeoutMs = TimeoutMs,
            ProtocolType = "test",
            Protocols = [new() { Name = "any" }],
        };
        var joined = await Until<JoinGroupResponse>(ApiKey.JoinGroup, 5, request, null, ErrorCode.MemberIdRequired);
        Id = joined.MemberId;
        if (joined.ErrorCode != ErrorCode.None)
        {
            await Rejoin();
            return;
        }

        Epoch = joined.GenerationId;
        var sync = new SyncGroupRequest
        {
            GroupId = kind,
            MemberId = Id,
            GenerationId = Epoch,
            Assignments = joined.Members.ConvertAll(member => new SyncGroupRequest.MemberAssignment
            {
                MemberId = member.MemberId, Assignment = new byte[joined.Members.Count],
            }),
        };
        var synced = await Until<SyncGroupResponse>(ApiKey.SyncGroup, 3, sync, null, ErrorCode.RebalanceInProgress);
        Held = [.. Enumerable.Range(0, synced.Assignment.Length).Select(index => $"{Epoch}/{index}")];
    }

    private async Task BeatConsumer()
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = kind,
            MemberId = Id,
            MemberEpoch = Epoch,
            RebalanceTimeoutMs = TimeoutMs,
            SubscribedTopicNames = Topics,
            TopicPartitions = _partitions,
        };
        var response = await Until<ConsumerGroupHeartbeatResponse>(ApiKey.ConsumerGroupHeartbeat, 1, request);
        Epoch = response.MemberEpoch;
        if (response.Assignment is not { TopicPartitions: var topics })
            return;
        _partitions = [.. topics.Select(topic => new ConsumerGroupHeartbeatRequest.TopicPartition
        {
            TopicId = topic.TopicId, Partitions = topic.Partitions,
        })];
        Held = [.. topics.SelectMany(topic => topic.Partitions, (topic, index) => $"{topic.TopicId}/{index}")];
    }

    private async Task BeatShare()
    {
        var request = new ShareGroupHeartbeatRequest
        {
            GroupId = kind, MemberId = Id, MemberEpoch = Epoch, SubscribedTopicNames = Topics,
        };
        var response = await Until<ShareGroupHeartbeatResponse>(ApiKey.ShareGroupHeartbeat, 1, request);
        Epoch = response.MemberEpoch;
        if (response.Assignment is { TopicPartitions: var topics })
            Held = [.. topics.SelectMany(topic => topic.Partitions, (topic, index) => $"{topic.TopicId}/{index}")];
    }

    private async Task BeatStreams()
    {
        var request = new StreamsGroupHeartbeatRequest
        {
            GroupId = kind,
            MemberId = Id,
            ProcessId = Id,
            MemberEpoch = Epoch,
            RebalanceTimeoutMs = TimeoutMs,
            ActiveTasks = _tasks,
            StandbyTasks = [],
            WarmupTasks = [],
            Topology = Epoch != 0 ? null : new()
            {
                Subtopologies =
                [
                    new() { SubtopologyId = "0", SourceTopics = [Sequence.Lasting], RepartitionSinkTopics = [Shuffle] },
                    new() { SubtopologyId = "1", RepartitionSourceTopics = [new() { Name = Shuffle, Partitions = 1 }] },
                ],
            },
        };
        var response = await Until<StreamsGroupHeartbeatResponse>(
            ApiKey.StreamsGroupHeartbeat, 0, request, GroupRoute(kind));
        Epoch = response.MemberEpoch;
        if (response.ActiveTasks is not { } tasks)
            return;
        _tasks = [.. tasks.Select(task => new StreamsGroupHeartbeatRequest.TaskIds
        {
            SubtopologyId = task.SubtopologyId, Partitions = task.Partitions,
        })];
        Held = [.. tasks.SelectMany(task => task.Partitions, (task, index) => $"{task.SubtopologyId}/{index}")];
    }
}
