using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using Millrace.Shared.Sequences;

namespace Millrace.Simulation.Quick;

/// <summary>
/// A transactional producer that sends the requests of Java's client, with an epoch for each transaction, or those of
/// librdkafka, which adds each partition itself.
/// </summary>
internal sealed class QuickProducer(World world, string id, bool lingers) : QuickClient(world, $"producer {id}")
{
    private readonly bool _hasEpochs = world.Chance.Next(3) > 0;
    private readonly Dictionary<TopicPartition, int> _sequences = [];
    private readonly Queue<Step> _queued = [];
    private ProducerIdAndEpoch _producer;
    private bool _isStarted;

    public async Task Init()
    {
        await FindCoordinator(id, type: 1);
        var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 900_000 };
        var response = await Until<InitProducerIdResponse>(ApiKey.InitProducerId, 4, request);
        _producer = new ProducerIdAndEpoch(response.ProducerId, response.ProducerEpoch);
    }

    public async Task Send(Step step)
    {
        _isStarted = true;
        if (!_hasEpochs)
        {
            await Until<AddPartitionsToTxnResponse>(ApiKey.AddPartitionsToTxn, 3, new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = id,
                V3AndBelowProducerId = _producer.Id,
                V3AndBelowProducerEpoch = _producer.Epoch,
                V3AndBelowTopics = [new() { Name = step.Topic, Partitions = [step.Partition] }],
            });
        }

        _queued.Enqueue(step);
        if (!lingers)
            await Flush();
    }

    public async Task Flush()
    {
        while (_queued.TryDequeue(out var step))
            await Until<ProduceResponse>(ApiKey.Produce, (short)(_hasEpochs ? 12 : 9), Request(step));
    }

    public async Task SendOffsets(Step step, QuickMember? member)
    {
        _isStarted = true;
        await FindCoordinator(step.Group, type: 0);
        if (!_hasEpochs)
        {
            await Until<AddOffsetsToTxnResponse>(ApiKey.AddOffsetsToTxn, 3, new AddOffsetsToTxnRequest
            {
                TransactionalId = id, ProducerId = _producer.Id, ProducerEpoch = _producer.Epoch, GroupId = step.Group,
            });
        }

        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = id,
            GroupId = step.Group,
            ProducerId = _producer.Id,
            ProducerEpoch = _producer.Epoch,
            MemberId = member?.Id ?? "",
            GenerationIdOrMemberEpoch = member?.Epoch ?? -1,
            Topics = [new() { Name = step.Topic, Partitions = [new() { CommittedOffset = step.Value }] }],
        };
        await Until<TxnOffsetCommitResponse>(ApiKey.TxnOffsetCommit, (short)(_hasEpochs ? 5 : 3), request);
    }

    /// <summary>An abort drops the queued records, so with epochs the coordinator may never have heard of it.</summary>
    public async Task End(bool isCommit)
    {
        if (isCommit)
            await Flush();
        _queued.Clear();
        if (!_isStarted)
            return;
        _isStarted = false;
        var response = await Until<EndTxnResponse>(ApiKey.EndTxn, (short)(_hasEpochs ? 5 : 3), new EndTxnRequest
        {
            TransactionalId = id, ProducerId = _producer.Id, ProducerEpoch = _producer.Epoch, Committed = isCommit,
        });
        if (!_hasEpochs)
            return;
        _producer = new ProducerIdAndEpoch(response.ProducerId, response.ProducerEpoch);
        _sequences.Clear();
    }

    protected override Task Work() => throw new NotSupportedException("The sequence drives a producer.");

    private ProduceRequest Request(Step step)
    {
        var partition = new TopicPartition(step.Topic, step.Partition);
        using var builder = new RecordBatchBuilder
        {
            ProducerId = _producer.Id,
            ProducerEpoch = _producer.Epoch,
            BaseSequence = _sequences.GetValueOrDefault(partition),
            IsTransactional = true,
        };
        _sequences[partition] = builder.BaseSequence + 1;
        builder.Append(World.Time.Now.Milliseconds, [], BitConverter.GetBytes(step.Value));
        var records = new RecordData(builder.Build().ToArray());
        return new ProduceRequest
        {
            TransactionalId = id,
            Acks = -1,
            TimeoutMs = World.Scenario.ProduceTimeoutMs,
            TopicData =
                [new() { Name = step.Topic, PartitionData = [new() { Index = step.Partition, Records = records }] }],
        };
    }
}
