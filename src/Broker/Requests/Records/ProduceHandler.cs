using System.Buffers;
using Millrace.Base.Owning;
using Millrace.Broker.Coordinators;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Broker.Requests.Authorization;
using Millrace.Core.Authorization;
using Millrace.Core.Coordinators;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Core.Transactions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Requests.Records;

/// <summary>
/// Produce (key 0), versions 3 to 13. Appends one batch to each listed partition.
/// <para>acks=0 has no response, and any error closes the connection. acks=1 responds after the append, acks=-1 when
/// the records are committed or the timeout has passed. A partition listed twice gets one result, for its last batch.
/// From version 10 NOT_LEADER_OR_FOLLOWER comes with the current leader and its address (KIP-951).</para>
/// <para>Version 13 uses topic ids. Invalid records are listed from version 8; as in Kafka, only they have an error
/// message. zstd needs version 7.</para>
/// <para>Before a transaction's first batch in a partition, the coordinator verifies that the partition is in the
/// transaction; from version 12 it adds the partition (KIP-890). The connection's reads are paused meanwhile, so that
/// later requests cannot overtake this one. They are also paused as backpressure: briefly when a log's unflushed bytes
/// near their limit, and until the next flush when they reach it.</para>
/// <para>A batch whose topic validates schemas waits in the same way until its schemas are loaded.</para>
/// <para>The pipeline that copies another cluster's topic sends any number of batches, which keep their offsets. The
/// broker knows it by its client id, and needs its right to alter the cluster.</para>
/// </summary>
internal sealed class ProduceHandler(LocalReplicas topics, TransactionVerifier verifier, NodeIdentity node)
    : RecyclingRequestHandler<ProduceRequest>
{
    private const string AdminClientId = "__admin_client";
    private const short FirstVersionWithZstd = 7;
    private const short FirstVersionWithAbortable = 11;
    private const short FirstVersionWithEpochs = 12;
    private const short FirstVersionWithIds = 13;

    private const int MaxKeptBytes = 1 << 20;
    private const int MaxKept = 4;

    /// <summary>Other flushes wait while a group's batches are validated.</summary>
    private const int MaxGroupedBytes = 64 << 10;

    private static readonly Action<object, ErrorCode> NotCommitted = Fail;

    /// <summary>A private pool, because records must not change between their validation and their append.</summary>
    private static readonly ArrayPool<byte> KeptRecords = ArrayPool<byte>.Create(MaxKeptBytes, MaxKept);

    /// <summary>Null if the broker has no schema registry.</summary>
    public Lazy<IRecordValidator>? Validator { get; init; }

    public PartGuard Guard { get; init; } = new();

    protected override void Handle(PendingRequest pending, ProduceRequest request)
    {
        if (request.TransactionalId is null || Unverified(pending, request) is not { } unverified)
            Respond(pending, request, AppendAll(pending, request, null));
        else
            Verify(pending, request, unverified);
    }

    /// <summary>Verifies the transaction, appends what it allows, and responds.</summary>
    private void Verify(
        PendingRequest pending, ProduceRequest request, OrderedDictionary<Partition, ProducerIdAndEpoch> unverified)
    {
        var producer = unverified.GetAt(0).Value;
        if (unverified.Values.Any(other => other != producer))
        {
            Respond(pending, request, AppendAll(pending, request, partition =>
                unverified.ContainsKey(partition) ? ErrorCode.InvalidProducerIdMapping : ErrorCode.None));
            return;
        }

        var kept = Keep(request);
        var connection = pending.Connection;
        connection.PauseReads();
        verifier.Verify(
            pending.Loop, new TransactionalProducer(request.TransactionalId!, producer), [.. unverified.Keys],
            adds: pending.Version >= FirstVersionWithEpochs, errors =>
            {
                Appended appended;
                var sharesFlush = unverified.Count > 1 && kept.Length <= MaxGroupedBytes;
                using (sharesFlush ? unverified.GetAt(0).Key.GroupFlushes() : default)
                {
                    appended = AppendAll(pending, request, partition =>
                        unverified.IndexOf(partition) is var index and >= 0 ? errors[index] : ErrorCode.None);
                }
                Respond(pending, request, appended);
                KeptRecords.Return(kept);
                connection.ResumeReads();
            });
    }

    /// <summary>Copies the records out of the receive buffer, which is used again before they are appended.</summary>
    private static byte[] Keep(ProduceRequest request)
    {
        var all = request.TopicData.SelectMany(topic => topic.PartitionData);
        var kept = KeptRecords.Rent(all.Sum(data => data.Records.Length));
        var at = 0;
        foreach (var data in all)
        {
            var copy = kept.AsMemory(at, data.Records.Length);
            data.Records.Bytes.CopyTo(copy);
            data.Records = new RecordData(copy);
            at += copy.Length;
        }

        return kept;
    }

    /// <summary>
    /// Returns the partitions in which the request would start a transaction; null if there are none.
    /// </summary>
    private OrderedDictionary<Partition, ProducerIdAndEpoch>? Unverified(PendingRequest pending, ProduceRequest request)
    {
        OrderedDictionary<Partition, ProducerIdAndEpoch>? unverified = null;
        var access = pending.Access;
        foreach (var topic in request.TopicData)
        {
            var hosted = Find(pending, topic);
            foreach (var data in topic.PartitionData)
            {
                var missing = LocalReplicas.FindLeader(hosted, data.Index, out var partition);
                if (Check(pending, request, hosted, missing, data.Records) != ErrorCode.None
                    || RecordBatch.TryRead(data.Records.Bytes.Span, out var batch) != RecordBatchError.None
                    || !batch.IsTransactional
                    || !access.Permits(AclOperation.Write, ResourceType.TransactionalId, request.TransactionalId!)
                    || !access.Permits(AclOperation.Write, ResourceType.Topic, hosted!.Name)
                    || RefusalOf(pending, hosted) is not null)
                    continue;
                var producer = new ProducerIdAndEpoch(batch.ProducerId, batch.ProducerEpoch);
                if (!partition!.Admits(producer, batch.BaseSequence))
                    (unverified ??= [])[partition] = producer;
            }
        }

        return unverified;
    }

    private HostedTopic? Find(PendingRequest pending, ProduceRequest.TopicProduceData topic) =>
        pending.Version >= FirstVersionWithIds ? topics.Find(topic.TopicId) : topics.Find(topic.Name);

    private string? RefusalOf(PendingRequest pending, HostedTopic topic) =>
        Guard.RefusalOf(pending, topic, PartAction.Write);

    /// <summary>Returns null unless the client is the pipeline whose copy the topic is, or has been.</summary>
    private static AppendOrigin? OriginOfCopy(PendingRequest pending, HostedTopic? topic) =>
        topic?.Link is not { } link ? null
        : pending.Header.ClientId == link.Writer ? AppendOrigin.Link
        : pending.Header.ClientId == link.Closer ? AppendOrigin.Cutover : null;

    /// <summary>Appends to every partition.</summary>
    /// <param name="pending">The request.</param>
    /// <param name="request">Its body.</param>
    /// <param name="verdict">Returns a partition's verification error. Null if no partition was verified.</param>
    private Appended AppendAll(
        PendingRequest pending, ProduceRequest request, Func<Partition, ErrorCode>? verdict)
    {
        var response = pending.Use<ProduceResponse>();
        DelayedReply? delayed = null;
        if (request.Acks == -1)
        {
            delayed = pending.Use<DelayedReply>();
            delayed.Begin(pending, response, request.TimeoutMs);
        }

        var hasFailed = false;
        List<Batch>? waiting = null;
        foreach (var topic in request.TopicData)
        {
            var answer = Recycled<ProduceResponse.TopicProduceResponse>.Take();
            (answer.Name, answer.TopicId) = (topic.Name, topic.TopicId);
            response.Responses.Add(answer);
            var last = topic.PartitionData.Count > 1 ? LastOfEach(pending, topic.PartitionData) : null;
            for (var i = 0; i < topic.PartitionData.Count; i++)
            {
                if (last is not null && last[topic.PartitionData[i].Index] != i)
                    continue;
                var partition = Append(
                    pending, request, topic, topic.PartitionData[i], delayed, verdict, ref waiting);
                hasFailed |= partition.ErrorCode != ErrorCode.None;
                if (partition.ErrorCode == ErrorCode.NotLeaderOrFollower)
                    NameLeader(pending, Find(pending, topic), partition, response);
                answer.PartitionResponses.Add(partition);
            }
        }

        return new Appended(response, delayed, hasFailed, waiting);
    }

    private void NameLeader(
        PendingRequest pending, HostedTopic? topic, ProduceResponse.PartitionProduceResponse answer,
        ProduceResponse response)
    {
        if (topic?.ImageOf(answer.Index) is not { } image || image.Leader == node.NodeId
            || new BrokerAddresses(topics.Image.Brokers, node, pending.Connection).Find(image.Leader) is not { } leader)
            return;
        answer.CurrentLeader = new() { LeaderId = leader.NodeId, LeaderEpoch = image.LeaderEpoch.Value };
        foreach (var endpoint in response.NodeEndpoints)
        {
            if (endpoint.NodeId == leader.NodeId)
                return;
        }

        response.NodeEndpoints.Add(
            new() { NodeId = leader.NodeId, Host = leader.Host, Port = leader.Port, Rack = leader.Rack });
    }

    /// <summary>
    /// Responds now or after the commit. The caller must hold no lock and must not use the request afterwards.
    /// </summary>
    private void Respond(PendingRequest pending, ProduceRequest request, in Appended appended)
    {
        if (appended.Waiting is not null)
            AwaitSchemas(pending, request, appended);
        else if (appended.Delayed is { } delayed)
            delayed.Seal();
        else if (request.Acks != 0)
            pending.Reply(appended.Response);
        else if (appended.HasFailed)
            pending.Refuse("a Produce with acks=0 failed, and closing the connection is the only way to report that");
        else
            pending.ReplyNothing();
    }

    /// <summary>Has the missing schemas loaded off the loop, and appends the batches that needed them.</summary>
    private void AwaitSchemas(PendingRequest pending, ProduceRequest request, Appended appended)
    {
        var (kept, connection, loop) = (Keep(request), pending.Connection, pending.Loop);
        var loading = appended.Waiting!.Count;
        connection.PauseReads();
        foreach (var batch in appended.Waiting)
            batch.Schemas!.Load(() => loop.Post(Continue));

        void Continue()
        {
            if (--loading > 0)
                return;
            List<Batch>? waiting = null;
            foreach (var batch in appended.Waiting)
            {
                var (answer, hosted) = (batch.Answer, Find(pending, batch.Topic));
                answer.ErrorCode = LocalReplicas.FindLeader(hosted, answer.Index, out var partition);
                if (batch.Schemas!.Outage is { } outage)
                    (answer.ErrorCode, answer.ErrorMessage) = (ErrorCode.NotEnoughReplicas, outage);
                else if (answer.ErrorCode == ErrorCode.None)
                    Store(pending, partition!, batch, appended.Delayed, ref waiting);
            }

            var hasFailed = appended.HasFailed || appended.Waiting.Exists(one => one.Answer.ErrorCode != default);
            Respond(pending, request, appended with { HasFailed = hasFailed, Waiting = waiting });
            KeptRecords.Return(kept);
            connection.ResumeReads();
        }
    }

    private ProduceResponse.PartitionProduceResponse Append(
        PendingRequest pending, ProduceRequest request, ProduceRequest.TopicProduceData topic,
        ProduceRequest.PartitionProduceData data, DelayedReply? delayed, Func<Partition, ErrorCode>? verdict,
        ref List<Batch>? waiting)
    {
        var answer = Recycled<ProduceResponse.PartitionProduceResponse>.Take();
        (answer.Index, answer.BaseOffset) = (data.Index, -1);
        var hosted = Find(pending, topic);
        answer.ErrorCode = Authorize(pending, request, hosted?.Name ?? topic.Name, data.Records);
        if (answer.ErrorCode != ErrorCode.None)
            return answer;
        var missing = LocalReplicas.FindLeader(hosted, data.Index, out var partition);
        if (OriginOfCopy(pending, hosted) is { } origin)
        {
            // Such batches can have any producer and any marker.
            var isAllowed = pending.Access.Allows(AclOperation.Alter, ResourceType.Cluster, Access.Cluster);
            answer.ErrorCode = isAllowed ? missing : ErrorCode.ClusterAuthorizationFailed;
            if (answer.ErrorCode == ErrorCode.None)
                Store(pending, partition!, new Batch(topic, data, answer, null, origin), delayed, ref waiting);
            return answer;
        }

        answer.ErrorCode = Check(pending, request, hosted, missing, data.Records);
        if (answer.ErrorCode != ErrorCode.None)
            return answer;
        if (RefusalOf(pending, hosted!) is { } ofOwner)
        {
            (answer.ErrorCode, answer.ErrorMessage) = (Guard.ErrorOfWrite(hosted!), ofOwner);
            return answer;
        }

        if (verdict?.Invoke(partition!) is { } refusal and not ErrorCode.None)
        {
            (answer.ErrorCode, answer.ErrorMessage) = Unverified(refusal, pending.Version);
            return answer;
        }

        var rules = partition!.Log.Settings.Schemas;
        if (rules is not null && Validator is null)
        {
            answer.ErrorCode = ErrorCode.InvalidRecord;
            answer.ErrorMessage = "The topic has schema validation, and this broker has no schema registry.";
            return answer;
        }

        Guard.NoteWrite(hosted!, pending.Header.ClientId);
        var schemas = rules is null ? null : Validator!.Value.Begin(hosted!.Name, rules);
        Store(pending, partition, new Batch(topic, data, answer, schemas), delayed, ref waiting);
        return answer;
    }

    /// <summary>Appends a batch and fills in its result, or adds it to those that wait for schemas.</summary>
    private static void Store(
        PendingRequest pending, Partition partition, in Batch batch, DelayedReply? delayed, ref List<Batch>? waiting)
    {
        var (data, answer) = (batch.Data, batch.Answer);
        var listener = delayed?.Await(answer, NotCommitted);
        var result = partition.Append(
            data.Records.Bytes.Span, batch.Origin, pending.Loop.Now, listener, schemas: batch.Schemas);
        answer.LogAppendTimeMs = result.LogAppendTimeMs;
        if (result.Error == ErrorCode.None)
        {
            answer.BaseOffset = result.BaseOffset.Value;
            answer.LogStartOffset = partition.Log.LogStartOffset.Value;
            ApplyBackpressure(pending.Connection, partition, data.Records.Length);
            return;
        }

        if (listener is not null && FatalErrors.Include(result.Error))
            partition.ConfirmLeader(partition.LeaderEpoch, listener.OnCommitted);
        else
            delayed?.Forget();
        if (result.Error == ErrorCode.NotEnoughReplicas && batch.Schemas is { NeedsSchemas: true })
        {
            (waiting ??= []).Add(batch);
            return;
        }

        answer.ErrorCode = result.Error;
        answer.ErrorMessage = result.SendsMessage ? result.ErrorMessage : null;
        if (result.Error == ErrorCode.InvalidTxnState && IsTransactional(data.Records))
        {
            // A marker or an election came after the check for unverified partitions. The retry is verified.
            (answer.ErrorCode, answer.ErrorMessage) = Unverified(ErrorCode.ConcurrentTransactions, pending.Version);
        }

        answer.LogStartOffset = result.LogStartOffset.Value;
        foreach (var (index, message) in result.RecordErrors)
            answer.RecordErrors.Add(new() { BatchIndex = index, BatchIndexErrorMessage = message });
    }

    private static void ApplyBackpressure(IConnection connection, Partition partition, int bytes)
    {
        var (log, loop) = (partition.Log, connection.Loop);
        if (partition.IsAheadOfDisk)
        {
            partition.AwaitProgress(new Backpressure(connection));
        }
        else if (partition.Pacer.DelayMs(bytes, log.PendingBytes, log.Settings, loop) is > 0 and var delayMs)
        {
            connection.PauseReads();
            loop.Schedule(loop.Steady + delayMs, connection.ResumeReads);
        }
    }

    /// <summary>The name is empty for an unknown topic id, which as in Kafka is reported as such to anyone.</summary>
    private static ErrorCode Authorize(PendingRequest pending, ProduceRequest request, string name, RecordData records)
    {
        if (pending.Permissions is null)
            return ErrorCode.None;
        if (request.TransactionalId is { } id && IsTransactional(records)
            && !pending.Access.Allows(AclOperation.Write, ResourceType.TransactionalId, id))
            return ErrorCode.TransactionalIdAuthorizationFailed;
        return (name.Length == 0 && pending.Version >= FirstVersionWithIds)
            || BrokerChannels.IsFromNode(pending) // a share group's dead letters
            || pending.Access.Allows(AclOperation.Write, ResourceType.Topic, name)
            ? ErrorCode.None
            : ErrorCode.TopicAuthorizationFailed;
    }

    private static bool IsTransactional(RecordData records) =>
        RecordBatch.TryRead(records.Bytes.Span, out var batch) == RecordBatchError.None && batch.IsTransactional;

    private static ErrorCode Check(
        PendingRequest pending, ProduceRequest request, HostedTopic? topic, ErrorCode missing, RecordData records)
    {
        if (request.Acks is not (-1 or 0 or 1))
            return ErrorCode.InvalidRequiredAcks;
        if (topic is null && pending.Version >= FirstVersionWithIds)
            return ErrorCode.UnknownTopicId;
        if (topic is not null && topic.IsInternal && pending.Header.ClientId != AdminClientId)
            return ErrorCode.InvalidTopic;
        if (missing != ErrorCode.None)
            return missing;
        if (records.Length == 0)
            return ErrorCode.InvalidRecord;
        if (RecordBatch.TryRead(records.Bytes.Span, out var batch) != RecordBatchError.None)
            return ErrorCode.None;
        if (batch.IsTransactional && request.TransactionalId is null)
            return ErrorCode.TransactionalIdAuthorizationFailed;
        return batch.Compression == CompressionType.Zstd && pending.Version < FirstVersionWithZstd
            ? ErrorCode.UnsupportedCompressionType
            : ErrorCode.None;
    }

    /// <summary>
    /// Maps a verification error as Kafka does: retriable ones become NOT_ENOUGH_REPLICAS, which all clients retry.
    /// </summary>
    private static (ErrorCode Error, string? Message) Unverified(ErrorCode error, short version) => error switch
    {
        ErrorCode.ProducerFenced => (ErrorCode.InvalidProducerEpoch, null),
        ErrorCode.TransactionAbortable when version < FirstVersionWithAbortable =>
            (ErrorCode.InvalidTxnState, "The partition was not added to the transaction."),
        ErrorCode.ConcurrentTransactions or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator
            or ErrorCode.CoordinatorLoadInProgress =>
            (ErrorCode.NotEnoughReplicas, $"Cannot verify that the partition is in the transaction: {error}."),
        _ => (error, null),
    };

    /// <summary>Sets the error of a partition whose records were not committed, or whose leader is in doubt.</summary>
    private static void Fail(object answer, ErrorCode error)
    {
        var partition = (ProduceResponse.PartitionProduceResponse)answer;
        partition.ErrorCode = error;
        partition.BaseOffset = -1;
    }

    /// <summary>Returns the index of each partition's last occurrence in the list.</summary>
    private static Dictionary<int, int> LastOfEach(
        PendingRequest pending, List<ProduceRequest.PartitionProduceData> data)
    {
        var last = pending.Use<Places>().OfPartitions;
        for (var i = 0; i < data.Count; i++)
            last[data[i].Index] = i;
        return last;
    }

    private readonly record struct Appended(
        ProduceResponse Response, DelayedReply? Delayed, bool HasFailed, List<Batch>? Waiting);

    private readonly record struct Batch(
        ProduceRequest.TopicProduceData Topic, ProduceRequest.PartitionProduceData Data,
        ProduceResponse.PartitionProduceResponse Answer, IBatchCheck? Schemas,
        AppendOrigin Origin = AppendOrigin.Client);

    /// <summary>Pauses a connection's reads until a flush has finished.</summary>
    private sealed class Backpressure : IFlushListener
    {
        private readonly IConnection _connection;

        public Backpressure(IConnection connection) => (_connection = connection).PauseReads();

        public void OnFlushed(ErrorCode error) => _connection.Loop.Post(_connection.ResumeReads);
    }

    private sealed class Places : IRecyclable
    {
        private const int MaxKept = 1024;

        public Dictionary<int, int> OfPartitions { get; private set; } = [];

        public void Clear()
        {
            if (OfPartitions.Count > MaxKept)
                OfPartitions = [];
            else
                OfPartitions.Clear();
        }

        public void Recycle()
        {
            Clear();
            Recycled<Places>.Give(this);
        }
    }
}
