using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Partitions;

/// <summary>
/// The partitions of each broker, so that failing over a broker does not visit the whole cluster. It follows the image
/// by indexing again the topics that records have named since the last use. A new controller indexes all topics before
/// it can show that it is alive, so the work for one replica is only an append to a list.
/// </summary>
internal sealed class ReplicaIndex
{
    private readonly Dictionary<int, Hosted> _brokers = [];
    private readonly HashSet<Uuid> _stale = [];

    public ReplicaIndex(TopicsImage topics) => _stale.UnionWith(topics.NamesById.Keys);

    /// <summary>Notes a replayed record.</summary>
    public void Replay(IMessage record)
    {
        var topic = record switch
        {
            PartitionRecord created => created.TopicId,
            PartitionChangeRecord { Replicas: not null } moved => moved.TopicId,
            RemoveTopicRecord removed => removed.TopicId,
            _ => Uuid.Zero,
        };
        if (!topic.IsZero)
            _stale.Add(topic);
    }

    /// <summary>Brings the index up to date. No metadata transaction may be open.</summary>
    public void Update(TopicsImage topics)
    {
        foreach (var id in _stale)
        {
            foreach (var hosted in _brokers.Values)
                hosted.Remove(id);
            foreach (var (broker, share) in SharesOf(topics.Find(id)))
            {
                if (!_brokers.TryGetValue(broker, out var hosted))
                    _brokers[broker] = hosted = new Hosted();
                hosted.Add(id, share);
            }
        }

        _stale.Clear();
    }

    /// <summary>The partitions that have a replica on the broker, topic by topic.</summary>
    public IEnumerable<(TopicImage Topic, int Index)> Of(int broker, TopicsImage topics)
    {
        foreach (var ((high, low), share) in _brokers.GetValueOrDefault(broker)?.Topics ?? [])
        {
            var topic = topics.Find(new Uuid(high, low))!;
            foreach (var index in share.Partitions)
                yield return (topic, index);
        }
    }

    /// <summary>How many replicas the broker has, and of how many partitions it is the preferred leader.</summary>
    public (int Replicas, int Preferred) Load(int broker) =>
        _brokers.TryGetValue(broker, out var hosted) ? (hosted.Replicas, hosted.Preferred) : (0, 0);

    private static Dictionary<int, Share> SharesOf(TopicImage? topic)
    {
        Dictionary<int, Share> shares = [];
        for (var index = 0; index < topic?.Partitions.Length; index++)
        {
            var replicas = topic.Partitions[index].Replicas;
            foreach (var broker in replicas)
            {
                if (!shares.TryGetValue(broker, out var share))
                    shares[broker] = share = new Share();
                share.Partitions.Add(index);
                share.Preferred += broker == replicas[0] ? 1 : 0;
            }
        }

        return shares;
    }

    /// <summary>One broker's replicas of one topic.</summary>
    private sealed class Share
    {
        public List<int> Partitions { get; } = [];

        public int Preferred { get; set; }
    }

    private sealed class Hosted
    {
        public SortedDictionary<(ulong High, ulong Low), Share> Topics { get; } = [];

        public int Replicas { get; private set; }

        public int Preferred { get; private set; }

        public void Add(Uuid topic, Share share)
        {
            Topics.Add((topic.High, topic.Low), share);
            Replicas += share.Partitions.Count;
            Preferred += share.Preferred;
        }

        public void Remove(Uuid topic)
        {
            if (!Topics.Remove((topic.High, topic.Low), out var share))
                return;
            Replicas -= share.Partitions.Count;
            Preferred -= share.Preferred;
        }
    }
}
