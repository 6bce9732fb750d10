using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>Turns a successful controller response into an error when its change is not applied.</summary>
internal static class Refusals
{
    /// <summary>Fails the response because the disk is too full to store the change.</summary>
    public static void RefuseForDisk(IMessage response) =>
        Refuse(response, ErrorCode.KafkaStorageError, "The disk is full: free some space, or delete topics.");

    /// <summary>Sets the error on all successful entries. Entries that already failed keep their error.</summary>
    public static void Refuse(IMessage response, ErrorCode error, string message)
    {
        switch (response)
        {
            case CreateTopicsResponse created:
                foreach (var topic in created.Topics.Where(topic => topic.ErrorCode == ErrorCode.None))
                {
                    (topic.ErrorCode, topic.ErrorMessage) = (error, message);
                    (topic.TopicId, topic.NumPartitions, topic.ReplicationFactor) = (Uuid.Zero, -1, -1);
                    topic.Configs = [];
                }

                break;
            case DeleteTopicsResponse deleted:
                foreach (var topic in deleted.Responses.Where(topic => topic.ErrorCode == ErrorCode.None))
                    (topic.ErrorCode, topic.ErrorMessage) = (error, message);
                break;
            case CreatePartitionsResponse grown:
                foreach (var topic in grown.Results.Where(topic => topic.ErrorCode == ErrorCode.None))
                    (topic.ErrorCode, topic.ErrorMessage) = (error, message);
                break;
            case IncrementalAlterConfigsResponse altered:
                foreach (var resource in altered.Responses.Where(resource => resource.ErrorCode == ErrorCode.None))
                    (resource.ErrorCode, resource.ErrorMessage) = (error, message);
                break;
            case AlterConfigsResponse replaced:
                foreach (var resource in replaced.Responses.Where(resource => resource.ErrorCode == ErrorCode.None))
                    (resource.ErrorCode, resource.ErrorMessage) = (error, message);
                break;
            case AlterClientQuotasResponse quotas:
                foreach (var entry in quotas.Entries.Where(entry => entry.ErrorCode == ErrorCode.None))
                    (entry.ErrorCode, entry.ErrorMessage) = (error, message);
                break;
            case AlterUserScramCredentialsResponse credentials:
                foreach (var user in credentials.Results.Where(user => user.ErrorCode == ErrorCode.None))
                    (user.ErrorCode, user.ErrorMessage) = (error, message);
                break;
            case UpdateFeaturesResponse features:
                (features.ErrorCode, features.ErrorMessage) = (error, message);
                break;
            case UnregisterBrokerResponse broker:
                (broker.ErrorCode, broker.ErrorMessage) = (error, message);
                break;
            case UnregisterControllerResponse gone:
                (gone.ErrorCode, gone.ErrorMessage) = (error, message);
                break;
            default:
                throw new ArgumentException($"{response.GetType().Name} can't be refused.");
        }
    }
}
