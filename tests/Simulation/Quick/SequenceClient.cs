using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Shared.Sequences;

namespace Millrace.Simulation.Quick;

/// <summary>Runs the seed's <see cref="Sequence"/> without pauses, and compares each result.</summary>
internal sealed class SequenceClient(World world) : QuickClient(world, "sequence")
{
    private const int TimeoutMs = 30_000;

    private readonly Dictionary<string, QuickProducer> _producers = [];
    private readonly Dictionary<string, QuickMember> _members = [];

    protected override async Task Work()
    {
        var steps = Sequence.Draw(World.Seed, Sequence.AllKinds);
        foreach (var (index, step) in steps.Index())
        {
            // Unlike real clients, these members always leave properly, so their group need not settle first.
            if (step.Operation == Operation.Settle && steps[index + 1].Operation == Operation.Leave
                && Random.Next(2) == 0)
                continue;
            Say($"{step}");
            if (await Result(step) is var result && result != step.Expected)
                World.Fail($"{step} gave {result} instead of {step.Expected}");
        }

        World.IsEnding = true;
    }

    /// <summary>Adds the committed values, and returns the offset after the last batch.</summary>
    private static long AddCommitted(FetchResponse.PartitionData fetched, long offset, List<int> values)
    {
        var aborted = fetched.AbortedTransactions ?? [];
        foreach (var batch in RecordBatch.Enumerate(fetched.Records.Bytes.Span))
        {
            var (producerId, baseOffset) = (batch.ProducerId, batch.BaseOffset);
            var abort = aborted.Find(it => it.ProducerId == producerId && it.FirstOffset <= baseOffset);
            offset = batch.LastOffset + 1;
            if (batch.IsControl && abort is not null)
                aborted.Remove(abort);
            if (batch.IsControl || abort is not null)
                continue;
            var records = batch.Records(batch.RecordBytes);
            while (records.MoveNext())
                values.Add(BitConverter.ToInt32(records.Current.Value));
        }

        return offset;
    }

    private async Task<string> Result(Step step)
    {
        if (step.Operation == Operation.Read)
            return await Read(step);
        if (step.Operation == Operation.Fetch)
            return await Fetch(step);
        if (step.Client != Step.None)
            await Transact(step);
        else if (step.Group != Step.None)
            await ChangeGroup(step);
        else
            await ChangeTopic(step);
        return Step.None;
    }

    private Task Transact(Step step)
    {
        if (step.Operation == Operation.Init)
            _producers[step.Client] = new QuickProducer(World, step.Client, lingers: step.Value > 0);
        var producer = _producers[step.Client];
        return step.Operation switch
        {
            Operation.Init => producer.Init(),
            Operation.Begin => Task.CompletedTask,
            Operation.Send => producer.Send(step),
            Operation.Flush => producer.Flush(),
            Operation.Offsets => producer.SendOffsets(step, _members.GetValueOrDefault(step.Member)),
            _ => producer.End(isCommit: step.Operation == Operation.Commit),
        };
    }

    private Task ChangeTopic(Step step) => step.Operation switch
    {
        Operation.Create => Until<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest
        {
            Topics = [new() { Name = step.Topic, NumPartitions = step.Partitions, ReplicationFactor = -1 }],
            TimeoutMs = TimeoutMs,
        }),
        Operation.Grow => Until<CreatePartitionsResponse>(ApiKey.CreatePartitions, 3, new CreatePartitionsRequest
        {
            Topics = [new() { Name = step.Topic, Count = step.Partitions, Assignments = null }], TimeoutMs = TimeoutMs,
        }),
        _ => Until<DeleteTopicsResponse>(ApiKey.DeleteTopics, 6, new DeleteTopicsRequest
        {
            Topics = [new() { Name = step.Topic }], TimeoutMs = TimeoutMs,
        }),
    };

    private async Task ChangeGroup(Step step)
    {
        switch (step.Operation)
        {
            case Operation.Join:
                _members[step.Member] = new QuickMember(World, step.Member, step.Group);
                _members[step.Member].Join();
                break;
            case Operation.Leave:
                _members.Remove(step.Member, out var member);
                await member!.Leave();
                break;
            case Operation.Settle:
                while (!IsSettled(step))
                    await Pause(10, 50);
                break;
            default:
                var request = new DeleteGroupsRequest { GroupsNames = [step.Group] };
                await Until<DeleteGroupsResponse>(ApiKey.DeleteGroups, 2, request, GroupRoute(step.Group));
                break;
        }
    }

    private bool IsSettled(Step step)
    {
        var members = _members.Values.Where(member => member.Kind == step.Group).ToList();
        var held = members.SelectMany(member => member.Held).Distinct().Count();
        return members.TrueForAll(member => member.Epoch > 0 && member.Epoch == members[0].Epoch)
            && held == (step.Group == Sequence.Classic ? members.Count : step.Partitions);
    }

    private async Task<string> Fetch(Step step)
    {
        var response = await Until<OffsetFetchResponse>(ApiKey.OffsetFetch, 7, new OffsetFetchRequest
        {
            GroupId = step.Group,
            RequireStable = true,
            Topics = [new() { Name = step.Topic, PartitionIndexes = [step.Partition] }],
        });
        return $"{response.Topics[0].Partitions[0].CommittedOffset}";
    }

    private async Task<string> Read(Step step)
    {
        List<int> values = [];
        for (var partition = 0; partition < step.Partitions; partition++)
        {
            var wanted = new FetchRequest.FetchPartition { Partition = partition, PartitionMaxBytes = 1 << 20 };
            var request = new FetchRequest
            {
                MaxWaitMs = 100,
                MinBytes = 1,
                IsolationLevel = 1,
                Topics = [new() { Topic = step.Topic, Partitions = [wanted] }],
            };
            while (values.Count(value => value == Sequence.EndMark) <= partition)
            {
                var response = await Until<FetchResponse>(ApiKey.Fetch, 12, request);
                wanted.FetchOffset = AddCommitted(response.Responses[0].Partitions[0], wanted.FetchOffset, values);
            }
        }

        return string.Join(',', values.Order());
    }
}
