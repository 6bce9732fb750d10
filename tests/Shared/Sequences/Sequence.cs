namespace Millrace.Shared.Sequences;

/// <summary>
/// Draws a legal sequence of steps for clients that do not pause, with each step's right result. Real clients and the
/// simulator run the same sequences.
/// 1. A seed always gives the same steps for the same kinds of group.
/// 2. The results do not depend on timing.
/// 3. A sequence ends with a read of all that is committed, and leaves no members and none of its topics behind.
/// </summary>
internal sealed class Sequence
{
    public const string Classic = "classic", Consumer = "consumer", Share = "share", Streams = "streams";

    /// <summary>The topic that exists throughout. All members read it.</summary>
    public const string Lasting = "lasting";

    /// <summary>A topic that comes and goes. Members may read it, unless they are in a streams group.</summary>
    public const string Passing = "passing";

    /// <summary>The last value in each partition.</summary>
    public const int EndMark = 0;

    private const int Choices = 60;
    private const int MaxPartitions = 4;
    private const int MaxMembers = 3;
    private const int LongLingerMs = 5000;

    private readonly Random _random;
    private readonly List<Step> _steps = [];
    private readonly List<Topic> _topics = [];
    private readonly Producer[] _producers = [new("first"), new("second")];
    private readonly Group[] _groups;
    private readonly bool _isPassingRead;
    private int _lastNumber;

    private Sequence(int seed, IEnumerable<string> kinds, bool isPassingRead)
    {
        _isPassingRead = isPassingRead;
        _random = new Random(seed);
        _groups = [.. kinds.Select(kind => new Group(kind))];
    }

    public static IReadOnlyList<string> AllKinds { get; } = [Classic, Consumer, Share, Streams];

    public static IReadOnlyList<Step> Draw(int seed, IEnumerable<string> kinds, bool isPassingRead = true)
    {
        var sequence = new Sequence(seed, kinds, isPassingRead);
        sequence.Create(Lasting);
        for (var i = 0; i < Choices; i++)
            sequence.Choose();
        sequence.Finish();
        return sequence._steps;
    }

    private void Choose()
    {
        var choice = _random.Next(10);
        if (choice == 0)
            ChangeTopic();
        else if (choice < 3)
            ChangeGroup(Any(_groups));
        else
            Transact(Any(_producers));
    }

    private void Finish()
    {
        foreach (var producer in _producers.Where(producer => producer.IsOpen))
            End(producer, isCommit: _random.Next(2) == 0);
        var last = _producers[0];
        Init(last);
        Begin(last);
        foreach (var topic in _topics)
            for (var partition = 0; partition < topic.Partitions; partition++)
                Send(last, topic, partition, EndMark);
        End(last, isCommit: true);
        foreach (var topic in _topics)
        {
            _steps.Add(new Step(Operation.Read)
            {
                Topic = topic.Name, Partitions = topic.Partitions, Expected = string.Join(',', topic.Committed.Order()),
            });
        }

        foreach (var group in _groups.Where(group => group.Members.Count > 0))
            Dissolve(group);
        while (_topics.Count > 0)
            Delete(_topics[^1]);
    }

    private void ChangeTopic()
    {
        var topic = Any(_topics);
        if (_random.Next(3) == 0 && topic.Partitions < MaxPartitions)
        {
            _steps.Add(new Step(Operation.Grow) { Topic = topic.Name, Partitions = ++topic.Partitions });
        }
        else if (_topics is [_, var passing])
        {
            Delete(passing);
            if (_random.Next(2) == 0)
                Create(Passing);
        }
        else
        {
            Create(Passing);
        }

        Array.ForEach(_groups, group => group.IsUndisturbed = false);
    }

    private void Create(string name)
    {
        var topic = new Topic(name) { Partitions = _random.Next(1, MaxPartitions) };
        _topics.Add(topic);
        _steps.Add(new Step(Operation.Create) { Topic = name, Partitions = topic.Partitions });
    }

    /// <summary>The topic may be in open transactions, but no record is on its way to it.</summary>
    private void Delete(Topic topic)
    {
        foreach (var producer in _producers.Where(producer => producer.Sent.Exists(sent => sent.Topic == topic)))
            Add(Operation.Flush, producer);
        _topics.Remove(topic);
        _steps.Add(new Step(Operation.Delete) { Topic = topic.Name });
    }

    private void Transact(Producer producer)
    {
        var choice = _random.Next(12);
        if (!producer.IsStarted || choice == 0)
        {
            Init(producer);
            return;
        }

        if (!producer.IsOpen)
            Begin(producer);
        if (choice < 6)
            SendAny(producer);
        else if (choice < 8)
            SendOffsets(producer);
        else if (choice == 8)
            Add(Operation.Flush, producer);
        else
            EndSeveral(producer);
    }

    /// <summary>Each transaction but the first begins and ends while the markers of the last are written.</summary>
    private void EndSeveral(Producer producer)
    {
        End(producer, isCommit: _random.Next(3) > 0);
        while (_random.Next(2) == 0)
        {
            Begin(producer);
            if (_random.Next(4) > 0)
                SendAny(producer);
            if (_random.Next(4) == 0)
                SendOffsets(producer);
            End(producer, isCommit: _random.Next(2) == 0);
        }
    }

    /// <summary>This aborts the open transaction of the id's last producer.</summary>
    private void Init(Producer producer)
    {
        var lingerMs = _random.Next(2) == 0 ? 0 : LongLingerMs;
        _steps.Add(new Step(Operation.Init) { Client = producer.Name, Value = lingerMs });
        producer.IsStarted = true;
        producer.Known.Clear();
        producer.Reset();
    }

    private void Begin(Producer producer)
    {
        Add(Operation.Begin, producer);
        producer.IsOpen = true;
    }

    /// <summary>Clients keep sequences by a topic's name, so a producer avoids the successor of a topic.</summary>
    private void SendAny(Producer producer)
    {
        var topic = Any(_topics);
        if (producer.Known.Any(known => known.Name == topic.Name && known != topic))
            topic = _topics[0];
        Send(producer, topic, _random.Next(topic.Partitions), ++_lastNumber);
    }

    private void Send(Producer producer, Topic topic, int partition, int value)
    {
        producer.Known.Add(topic);
        producer.Sent.Add(new Record(topic, value));
        _steps.Add(new Step(Operation.Send)
        {
            Client = producer.Name, Topic = topic.Name, Partition = partition, Value = value,
        });
    }

    private void SendOffsets(Producer producer)
    {
        var step = new Step(Operation.Offsets) { Client = producer.Name, Topic = Lasting };
        if (Any(_groups) is { Name: Classic or Consumer, IsUndisturbed: true } group)
        {
            Settle(group);
            _steps.Add(step with { Group = group.Name, Member = group.Members[0] });
            return;
        }

        producer.PendingOffset = ++_lastNumber;
        _steps.Add(step with { Group = producer.Name, Value = _lastNumber });
    }

    private void End(Producer producer, bool isCommit)
    {
        Add(isCommit ? Operation.Commit : Operation.Abort, producer);
        var hasOffsets = producer.PendingOffset is not null;
        if (isCommit)
        {
            producer.Sent.ForEach(sent => sent.Topic.Committed.Add(sent.Value));
            producer.Offset = producer.PendingOffset ?? producer.Offset;
        }

        producer.Reset();
        if (hasOffsets && _random.Next(2) == 0)
        {
            _steps.Add(new Step(Operation.Fetch)
            {
                Group = producer.Name, Topic = Lasting, Expected = $"{producer.Offset}",
            });
        }
    }

    private void ChangeGroup(Group group)
    {
        var choice = _random.Next(6);
        if (group.Members.Count == 0 || (choice < 2 && group.Members.Count < MaxMembers))
        {
            Join(group);
        }
        else if (choice < 4)
        {
            Leave(group);
        }
        else if (choice == 4)
        {
            Settle(group);
        }
        else
        {
            Dissolve(group);
            if (_random.Next(2) == 0)
                Join(group);
        }
    }

    private void Join(Group group)
    {
        group.IsUndisturbed = group.Members.Count == 0;
        group.Members.Add($"member{++_lastNumber}");
        _steps.Add(new Step(Operation.Join) { Group = group.Name, Member = group.Members[^1] });
    }

    private void Leave(Group group)
    {
        var member = Any(group.Members);
        group.Members.Remove(member);
        group.IsUndisturbed = false;
        _steps.Add(new Step(Operation.Leave) { Group = group.Name, Member = member });
    }

    /// <summary>A streams group also has one task for its repartition topic.</summary>
    private void Settle(Group group) => _steps.Add(new Step(Operation.Settle)
    {
        Group = group.Name,
        Value = group.Members.Count,
        Partitions = group.Name == Streams ? _topics[0].Partitions + 1
            : _isPassingRead ? _topics.Sum(topic => topic.Partitions)
            : _topics[0].Partitions,
    });

    /// <summary>A client that closes while it joins may stay a member, so only a settled one is the last.</summary>
    private void Dissolve(Group group)
    {
        while (group.Members.Count > 0)
        {
            Settle(group);
            Leave(group);
        }

        _steps.Add(new Step(Operation.DeleteGroup) { Group = group.Name });
    }

    private void Add(Operation operation, Producer producer) =>
        _steps.Add(new Step(operation) { Client = producer.Name });

    private T Any<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    private sealed record Record(Topic Topic, int Value);

    private sealed class Topic(string name)
    {
        public string Name => name;

        public int Partitions { get; set; }

        public List<int> Committed { get; } = [];
    }

    private sealed class Group(string name)
    {
        public string Name => name;

        public List<string> Members { get; } = [];

        /// <summary>Whether nothing has changed since its only member joined, so that no rebalance is due.</summary>
        public bool IsUndisturbed { get; set; }
    }

    /// <summary>A transactional id. It commits the offsets of a group of the same name, which has no members.</summary>
    private sealed class Producer(string name)
    {
        public string Name => name;

        public bool IsStarted { get; set; }

        public bool IsOpen { get; set; }

        public HashSet<Topic> Known { get; } = [];

        public List<Record> Sent { get; } = [];

        public int? PendingOffset { get; set; }

        public int Offset { get; set; } = -1;

        public void Reset()
        {
            IsOpen = false;
            PendingOffset = null;
            Sent.Clear();
        }
    }
}
