using Millrace.Base;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Requests.Cluster;

/// <summary>
/// AlterReplicaLogDirs (key 34), versions 1 and 2. A running node moves no replica: naming the replica's own directory
/// succeeds, another directory of log.dirs is POLICY_VIOLATION, and any other path is LOG_DIR_NOT_FOUND. The response
/// has no field for a message, so the server log has the remedy.
/// </summary>
internal sealed class AlterReplicaLogDirsHandler(
    LocalReplicas topics, IReadOnlyList<LogDir> directories, Action<Notice> log)
    : RequestHandler<AlterReplicaLogDirsRequest>
{
    protected override void Handle(PendingRequest pending, AlterReplicaLogDirsRequest request)
    {
        var response = new AlterReplicaLogDirsResponse();
        var asked = request.Dirs.SelectMany(dir => dir.Topics, (dir, topic) => (dir.Path, Topic: topic));
        foreach (var topic in asked.GroupBy(asked => asked.Topic.Name))
        {
            response.Results.Add(new()
            {
                TopicName = topic.Key,
                Partitions =
                [
                    .. from part in topic
                       from partition in part.Topic.Partitions
                       select new AlterReplicaLogDirsResponse.AlterReplicaLogDirPartitionResult
                       {
                           PartitionIndex = partition,
                           ErrorCode = Move(topics.Find(topic.Key)?.Replica(partition), part.Path),
                       },
                ],
            });
        }

        if (response.Results.Exists(topic => topic.Partitions.Exists(it => it.ErrorCode == ErrorCode.PolicyViolation)))
        {
            log("Refused to move a replica to another data directory while the node runs. Stop the node, move the "
                + "partition's folder, and start it again.");
        }

        pending.Reply(response);
    }

    private ErrorCode Move(Partition? replica, string path) =>
        directories.FirstOrDefault(dir => dir.Path == path) is not { } target ? ErrorCode.LogDirNotFound
        : replica is null ? ErrorCode.UnknownTopicOrPartition
        : target.IsOffline || replica.IsOffline ? ErrorCode.KafkaStorageError
        : replica.Directory == target ? ErrorCode.None
        : ErrorCode.PolicyViolation;
}
