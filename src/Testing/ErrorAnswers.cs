using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Testing;

/// <summary>Builds, for each supported API, a response that fails everything in the request with one error.</summary>
internal static class ErrorAnswers
{
    private static readonly Dictionary<ApiKey, ResponseBuilder> Builders = new()
    {
        [ApiKey.Produce] = Of<ProduceRequest>(ToProduce),
        [ApiKey.Fetch] = Of<FetchRequest>(ToFetch),
        [ApiKey.ListOffsets] = Of<ListOffsetsRequest>(ToListOffsets),
        [ApiKey.FindCoordinator] = Of<FindCoordinatorRequest>(ToFindCoordinator),
        [ApiKey.JoinGroup] = Of<JoinGroupRequest>((request, error) =>
            new JoinGroupResponse { ErrorCode = error, MemberId = request.MemberId }),
        [ApiKey.SyncGroup] = Of<SyncGroupRequest>((_, error) => new SyncGroupResponse { ErrorCode = error }),
        [ApiKey.Heartbeat] = Of<HeartbeatRequest>((_, error) => new HeartbeatResponse { ErrorCode = error }),
        [ApiKey.LeaveGroup] = Of<LeaveGroupRequest>((_, error) => new LeaveGroupResponse { ErrorCode = error }),
        [ApiKey.ConsumerGroupHeartbeat] = Of<ConsumerGroupHeartbeatRequest>((_, error) =>
            new ConsumerGroupHeartbeatResponse { ErrorCode = error }),
        [ApiKey.OffsetCommit] = Of<OffsetCommitRequest>(ToOffsetCommit),
        [ApiKey.OffsetFetch] = Of<OffsetFetchRequest>(ToOffsetFetch),
        [ApiKey.InitProducerId] = Of<InitProducerIdRequest>((_, error) =>
            new InitProducerIdResponse { ErrorCode = error }),
        [ApiKey.AddPartitionsToTxn] = Of<AddPartitionsToTxnRequest>(ToAddPartitionsToTxn),
        [ApiKey.AddOffsetsToTxn] = Of<AddOffsetsToTxnRequest>((_, error) =>
            new AddOffsetsToTxnResponse { ErrorCode = error }),
        [ApiKey.TxnOffsetCommit] = Of<TxnOffsetCommitRequest>(ToTxnOffsetCommit),
        [ApiKey.EndTxn] = Of<EndTxnRequest>((_, error) => new EndTxnResponse { ErrorCode = error }),
        [ApiKey.CreateTopics] = Of<CreateTopicsRequest>((request, error) => new CreateTopicsResponse
        {
            Topics = request.Topics.ConvertAll(topic => new CreateTopicsResponse.CreatableTopicResult
            {
                Name = topic.Name,
                ErrorCode = error,
            }),
        }),
    };

    private delegate IMessage? ResponseBuilder(ref WireReader body, short version, ErrorCode error);

    public static IEnumerable<ApiKey> Apis => Builders.Keys;

    public static bool Exist(ApiKey api) => Builders.ContainsKey(api);

    /// <summary>The error response to a request; null if the client expects no response.</summary>
    public static IMessage? To(ApiKey api, ref WireReader body, short version, ErrorCode error) =>
        Builders[api](ref body, version, error);

    private static ResponseBuilder Of<TRequest>(Func<TRequest, ErrorCode, IMessage?> respond)
        where TRequest : IMessage, new() =>
        (ref body, version, error) =>
        {
            var request = new TRequest();
            request.Read(ref body, version);
            return respond(request, error);
        };

    private static ProduceResponse? ToProduce(ProduceRequest request, ErrorCode error) =>
        request.Acks == 0 ? null : new()
        {
            Responses = request.TopicData.ConvertAll(topic => new ProduceResponse.TopicProduceResponse
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                PartitionResponses = topic.PartitionData.ConvertAll(data => new ProduceResponse.PartitionProduceResponse
                {
                    Index = data.Index,
                    ErrorCode = error,
                    BaseOffset = -1,
                }),
            }),
        };

    /// <summary>In a fetch session the request may name no partition; the error then applies to the session.</summary>
    private static FetchResponse ToFetch(FetchRequest request, ErrorCode error) => new()
    {
        ErrorCode = request.Topics.Count == 0 ? error : ErrorCode.None,
        Responses = request.Topics.ConvertAll(topic => new FetchResponse.FetchableTopicResponse
        {
            Topic = topic.Topic,
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(partition => new FetchResponse.PartitionData
            {
                PartitionIndex = partition.Partition,
                ErrorCode = error,
                HighWatermark = -1,
            }),
        }),
    };

    private static ListOffsetsResponse ToListOffsets(ListOffsetsRequest request, ErrorCode error) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new ListOffsetsResponse.ListOffsetsTopicResponse
        {
            Name = topic.Name,
            Partitions = topic.Partitions.ConvertAll(partition => new ListOffsetsResponse.ListOffsetsPartitionResponse
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = error,
            }),
        }),
    };

    private static FindCoordinatorResponse ToFindCoordinator(FindCoordinatorRequest request, ErrorCode error) => new()
    {
        ErrorCode = error,
        NodeId = -1,
        Port = -1,
        Coordinators = request.CoordinatorKeys.ConvertAll(key => new FindCoordinatorResponse.Coordinator
        {
            Key = key,
            ErrorCode = error,
            NodeId = -1,
            Port = -1,
        }),
    };

    private static OffsetCommitResponse ToOffsetCommit(OffsetCommitRequest request, ErrorCode error) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new OffsetCommitResponse.Topic
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(partition => new OffsetCommitResponse.Partition
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = error,
            }),
        }),
    };

    private static OffsetFetchResponse ToOffsetFetch(OffsetFetchRequest request, ErrorCode error) => new()
    {
        ErrorCode = error,
        Topics = request.Topics?.ConvertAll(topic => new OffsetFetchResponse.Topic
        {
            Name = topic.Name,
            Partitions = topic.PartitionIndexes.ConvertAll(partition => new OffsetFetchResponse.Partition
            {
                PartitionIndex = partition,
                CommittedOffset = -1,
                ErrorCode = error,
            }),
        }) ?? [],
        Groups = request.Groups.ConvertAll(group => new OffsetFetchResponse.Group
        {
            GroupId = group.GroupId,
            ErrorCode = error,
        }),
    };

    private static AddPartitionsToTxnResponse ToAddPartitionsToTxn(
        AddPartitionsToTxnRequest request, ErrorCode error) => new()
        {
            ErrorCode = error,
            ResultsByTopicV3AndBelow = request.V3AndBelowTopics.ConvertAll(topic =>
                new AddPartitionsToTxnResponse.TopicResult
                {
                    Name = topic.Name,
                    ResultsByPartition = topic.Partitions.ConvertAll(partition =>
                        new AddPartitionsToTxnResponse.PartitionResult
                        {
                            PartitionIndex = partition,
                            PartitionErrorCode = error,
                        }),
                }),
        };

    private static TxnOffsetCommitResponse ToTxnOffsetCommit(TxnOffsetCommitRequest request, ErrorCode error) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new TxnOffsetCommitResponse.Topic
        {
            Name = topic.Name,
            TopicId = topic.TopicId,
            Partitions = topic.Partitions.ConvertAll(partition => new TxnOffsetCommitResponse.Partition
            {
                PartitionIndex = partition.PartitionIndex,
                ErrorCode = error,
            }),
        }),
    };
}
