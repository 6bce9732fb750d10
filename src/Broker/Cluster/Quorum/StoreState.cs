namespace Millrace.Broker.Cluster.Quorum;

/// <summary>The keys under <see cref="QuorumKeys.State"/> at one revision.</summary>
internal sealed class StoreState(StoreRange range)
{
    private readonly Dictionary<string, byte[]> _values = range.Entries.ToDictionary(it => it.Key, it => it.Value);

    /// <summary>Null until the cluster is formed.</summary>
    public ClusterRecord? Cluster => this[QuorumKeys.Cluster] is { } value ? ClusterRecord.Of(value) : null;

    /// <summary>Null until the voters are first changed.</summary>
    public VoterList? Voters => this[QuorumKeys.Voters] is { } value ? VoterList.Of(value) : null;

    public long End => this[QuorumKeys.End] is { } value ? QuorumKeys.Number(QuorumKeys.Decode(value, 1)[0]) : 0;

    public byte[]? this[string key] => _values.GetValueOrDefault(key);

    /// <summary>The values of the keys that are a prefix and a node id, by that id.</summary>
    public SortedDictionary<int, T> ByNode<T>(string prefix, Func<byte[], T> parse) => new(
        _values.Where(it => it.Key.StartsWith(prefix, StringComparison.Ordinal))
            .ToDictionary(it => (int)QuorumKeys.Number(it.Key[prefix.Length..]), it => parse(it.Value)));

    /// <summary>The conditions that these keys are as they were read.</summary>
    public IEnumerable<(string, byte[]?)> Unchanged(params IEnumerable<string> keys) =>
        keys.Select(key => (key, this[key]));
}
