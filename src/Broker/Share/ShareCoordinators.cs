using Millrace.Base;
using Millrace.Broker.Coordinators;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Model;
using Millrace.Core.Share;
using Millrace.Protocol;

namespace Millrace.Broker.Share;

/// <summary>
/// The shards of the share coordinator, on the partitions of <c>__share_group_state</c>.
/// Each callback runs once, on any thread: at once if the coordinator is unavailable or rejects the call, otherwise
/// when the returned state is committed.
/// </summary>
/// <param name="onReplaced">Called when a state was reset or deleted, so that this node's copy is reloaded.</param>
/// <param name="onPublished">Called with each image, so that copies of partitions led elsewhere are dropped.</param>
internal sealed class ShareCoordinators(
    ShardSetup setup, BrokerSettings settings, Action<SharePartitionKey> onReplaced, Action<ClusterImage> onPublished)
    : CoordinatorShards<ShareCoordinator>(TopicName.ShareGroupState, setup)
{
    private readonly int _updatesPerSnapshot = settings[ShareConfigs.UpdatesPerSnapshot];

    public override void Publish(ClusterImage image)
    {
        base.Publish(image);
        onPublished(image);
    }

    public void Initialize(
        in SharePartitionKey key, int stateEpoch, long startOffset, Action<ShareStateReply> answer)
    {
        var partition = key;
        Run(key, Replacing(key, answer), (core, now, effects) =>
            new(core.Initialize(partition, stateEpoch, startOffset, now, effects)));
    }

    public void Delete(in SharePartitionKey key, Action<ShareStateReply> answer)
    {
        var partition = key;
        Run(key, Replacing(key, answer), (core, _, effects) =>
        {
            core.Delete(partition, effects);
            return new(ErrorCode.None);
        });
    }

    /// <summary>Reads a state. A leader epoch makes the caller the leader; -1 only reads.</summary>
    public void Read(in SharePartitionKey key, int leaderEpoch, Action<ShareStateReply> answer)
    {
        var partition = key;
        Run(key, answer, (core, now, effects) =>
        {
            var error = core.Read(partition, leaderEpoch, now, effects);
            return new(error) { State = error == ErrorCode.None ? core.Find(partition) : null };
        });
    }

    /// <summary>Like <see cref="Read"/>, but an uninitialized state is not an error.</summary>
    public void ReadSummary(in SharePartitionKey key, Action<ShareStateReply> answer)
    {
        var partition = key;
        Run(key, answer, (core, _, _) => new(ErrorCode.None) { State = core.Find(partition) });
    }

    public void Write(
        in SharePartitionKey key, int stateEpoch, int leaderEpoch, StateChange change, Action<ShareStateReply> answer)
    {
        var partition = key;
        Run(key, answer, (core, now, effects) =>
            new(core.Write(partition, stateEpoch, leaderEpoch, change, now, effects)));
    }

    /// <summary>
    /// Returns the state for the local leader without waiting for a commit. The result is not sent to clients.
    /// </summary>
    public ShareStateReply Lead(in SharePartitionKey key, int leaderEpoch)
    {
        var partition = key;
        var reply = new ShareStateReply(ErrorCode.NotCoordinator);
        Find(key.ToString())?.Run((core, now, effects) =>
        {
            var error = core.Read(partition, leaderEpoch, now, effects);
            reply = new(error) { State = error == ErrorCode.None ? core.Find(partition) : null };
        });
        return reply;
    }

    protected override ShareCoordinator NewCore(ClusterImage image) => new(_updatesPerSnapshot);

    protected override void Send(CoordinatorShard<ShareCoordinator> shard, CoordinatorMessage message) =>
        throw new InvariantBrokenException("the share coordinator sends no messages");

    private Action<ShareStateReply> Replacing(SharePartitionKey key, Action<ShareStateReply> answer) => reply =>
    {
        if (reply.ErrorCode == ErrorCode.None)
            onReplaced(key);
        answer(reply);
    };

    private void Run(
        in SharePartitionKey key, Action<ShareStateReply> answer,
        Func<ShareCoordinator, Instant, Effects, ShareStateReply> decide)
    {
        if (Find(key.ToString()) is not { } shard)
        {
            answer(new(Image.Find(Topic) is null ? ErrorCode.CoordinatorNotAvailable : ErrorCode.NotCoordinator));
            return;
        }

        var request = new CoordinatorRequest(response => answer((ShareStateReply)response));
        var isServed = shard.Run((core, now, effects) =>
        {
            var reply = decide(core, now, effects);
            effects.Reply(request, reply, afterCommit: reply.ErrorCode == ErrorCode.None);
        });
        if (!isServed)
            answer(new ShareStateReply(shard.Unavailable));
    }
}
