using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using Millrace.Simulation.Clients;
using Millrace.Simulation.Cluster;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation;

/// <summary>
/// A client continues with a frozen node's successor, and returns to that node before it has the new metadata. The
/// node responds with an error that clients retry, while its successor still refuses what is really wrong.
/// </summary>
public sealed class FrozenLeaderTests
{
    public static TheoryData<int> StaleTimesMs => [200, 5000];

    [Theory]
    [MemberData(nameof(StaleTimesMs))]
    public void AProducerIsNotOutOfSequence(int staleMs) => Run(staleMs, client => client.Produce());

    [Theory]
    [MemberData(nameof(StaleTimesMs))]
    public void ATransactionalProducerIsNotFenced(int staleMs) => Run(staleMs, client => client.Transact());

    [Theory]
    [MemberData(nameof(StaleTimesMs))]
    public void AStaticMemberIsNotFenced(int staleMs) => Run(staleMs, client => client.Consume());

    [Theory]
    [MemberData(nameof(StaleTimesMs))]
    public void AConsumerIsNotOutOfRange(int staleMs) => Run(staleMs, client => client.Read());

    private static void Run(int staleMs, Func<ReturningClient, Task> work)
    {
        var failure = Seeds.OnThread(() =>
        {
            var world = new World(new Seed(1, IsCluster: true));
            new ClusterRun(world).Form();
            var client = new ReturningClient(world, staleMs, work);
            world.Await(client.Run(), 120_000, "the client does not finish");
            return world.Failure;
        });
        Assert.True(failure is null, failure);
    }

    /// <param name="staleMs">How long the node needs for its metadata after the freeze.</param>
    private sealed class ReturningClient(World world, int staleMs, Func<ReturningClient, Task> work)
        : Clients.Client(world, "returning client")
    {
        private const string Topic = "orders", Id = "shop";
        private const int FreezeMs = 40_000;

        private SimBroker? _frozen;

        public async Task Produce()
        {
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(0));
            await Freeze(Batch(0));
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(1));
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(2));
            await Return<ProduceResponse>(ApiKey.Produce, 7, Batch(3), ErrorCode.NotLeaderOrFollower);
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(3));
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(9), ErrorCode.OutOfOrderSequence);
        }

        public async Task Read()
        {
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(0));
            await Freeze(Batch(0));
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(1));
            await Until<ProduceResponse>(ApiKey.Produce, 7, Batch(2));
            await Return<FetchResponse>(ApiKey.Fetch, 11, From(3), ErrorCode.NotLeaderOrFollower);
            await Until<FetchResponse>(ApiKey.Fetch, 11, From(9), ErrorCode.OffsetOutOfRange);

            static FetchRequest From(long offset) =>
                new() { Topics = [new() { Topic = Topic, Partitions = [new() { FetchOffset = offset }] }] };
        }

        public async Task Transact()
        {
            var init = new InitProducerIdRequest { TransactionalId = Id, TransactionTimeoutMs = 60_000 };
            var former = await Until<InitProducerIdResponse>(ApiKey.InitProducerId, 4, init);
            await Freeze(init);
            var current = await Until<InitProducerIdResponse>(ApiKey.InitProducerId, 4, init);
            await Task.WhenAll(
                Return<EndTxnResponse>(ApiKey.EndTxn, 3, End(current), ErrorCode.NotCoordinator),
                Return<AddPartitionsToTxnResponse>(
                    ApiKey.AddPartitionsToTxn, 3, Add(current), ErrorCode.NotCoordinator));
            await Until<EndTxnResponse>(ApiKey.EndTxn, 3, End(former), ErrorCode.ProducerFenced);
        }

        public async Task Consume()
        {
            var former = await Join();
            await Freeze(Beat(former));
            var current = await Join();
            await Task.WhenAll(
                Return<OffsetCommitResponse>(ApiKey.OffsetCommit, 7, Commit(current), ErrorCode.NotCoordinator),
                Return<HeartbeatResponse>(ApiKey.Heartbeat, 3, Beat(current), ErrorCode.NotCoordinator));
            await Until<HeartbeatResponse>(ApiKey.Heartbeat, 3, Beat(former), ErrorCode.FencedInstanceId);
        }

        protected override async Task Work()
        {
            await Until<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest
            {
                Topics = [new() { Name = Topic, NumPartitions = 1, ReplicationFactor = 3 }],
            });
            await work(this);
            World.IsEnding = true;
        }

        private static EndTxnRequest End(InitProducerIdResponse producer) =>
            new() { TransactionalId = Id, ProducerId = producer.ProducerId, ProducerEpoch = producer.ProducerEpoch };

        private static AddPartitionsToTxnRequest Add(InitProducerIdResponse producer) => new()
        {
            V3AndBelowTransactionalId = Id,
            V3AndBelowProducerId = producer.ProducerId,
            V3AndBelowProducerEpoch = producer.ProducerEpoch,
            V3AndBelowTopics = [new() { Name = Topic, Partitions = [0] }],
        };

        private static HeartbeatRequest Beat(JoinGroupResponse member) =>
            new() { GroupId = Id, GroupInstanceId = Id, MemberId = member.MemberId };

        private static OffsetCommitRequest Commit(JoinGroupResponse member) => new()
        {
            GroupId = Id,
            GroupInstanceId = Id,
            MemberId = member.MemberId,
            GenerationIdOrMemberEpoch = member.GenerationId,
            Topics = [new() { Name = Topic, Partitions = [new()] }],
        };

        private Task<JoinGroupResponse> Join() => Until<JoinGroupResponse>(ApiKey.JoinGroup, 5, new JoinGroupRequest
        {
            GroupId = Id,
            GroupInstanceId = Id,
            SessionTimeoutMs = 300_000,
            RebalanceTimeoutMs = 300_000,
            ProtocolType = "test",
            Protocols = [new() { Name = "any" }],
        });

        private ProduceRequest Batch(int sequence)
        {
            using var builder = new RecordBatchBuilder { ProducerId = 1, ProducerEpoch = 0, BaseSequence = sequence };
            builder.Append(World.Time.Now.Milliseconds, [1], [1]);
            var records = new RecordData(builder.Build().ToArray());
            return new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = World.Scenario.ProduceTimeoutMs,
                TopicData = [new() { Name = Topic, PartitionData = [new() { Records = records }] }],
            };
        }

        private async Task Freeze(IMessage request)
        {
            _frozen = World.Nodes[(await Router.Find(Route.Of(request)))!.Value - 1].Broker!;
            _frozen.PausedUntil = World.Time.Now + FreezeMs;
            _frozen.StalledUntil[Lane.Background] = _frozen.PausedUntil + staleMs;
            Router.Learn(Route.Of(request), response: null, version: 0);
            await World.Time.Delay(FreezeMs / 4);
        }

        private async Task Return<T>(ApiKey key, short version, IMessage request, ErrorCode expected)
            where T : class, IMessage, new()
        {
            var leftMs = (int)(_frozen!.PausedUntil.Milliseconds - World.Time.Now.Milliseconds);
            Assert.True(leftMs > 0, "the node has woken too early");
            await World.Time.Delay(leftMs);
            var response = await Ask<T>(_frozen.Node.Id, key, version, request);
            Assert.Equal([expected], RefusalCheck.ErrorsOf(response!, version));
        }

        private async Task<T> Until<T>(ApiKey key, short version, IMessage request, ErrorCode expected = default)
            where T : class, IMessage, new()
        {
            while (true)
            {
                if (await Call<T>(key, version, request) is { } response
                    && RefusalCheck.ErrorsOf(response, version).FirstOrDefault() == expected)
                    return response;
                await Pause(100, 200);
            }
        }
    }
}
