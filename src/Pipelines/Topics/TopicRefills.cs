using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// A session's refills, which outlast a copy's view. Nothing is stored, because a later session finds the written rows
/// in the topic. Owned by one task.
/// Invariant: after a migration in one of their topics, no step is taken before a new view has described the table.
/// </summary>
internal sealed class TopicRefills : IDisposable
{
    private readonly Dictionary<string, TopicRefill> _byTopic = [];
    private bool _needsView;

    /// <summary>The refill whose step is due. They run one after the other, so that their memory does not add up.
    /// </summary>
    public TopicRefill? Next => _needsView ? null : _byTopic.Values.FirstOrDefault(refill => !refill.HasEnded);

    public bool IsFilled(JournalTable table) =>
        _byTopic.GetValueOrDefault(table.Topic) is { IsFilled: true } refill && refill.Table == table;

    /// <inheritdoc cref="TopicRefill.IsTooLong"/>
    public bool IsTooLong(JournalTable table) =>
        _byTopic.GetValueOrDefault(table.Topic) is { IsTooLong: true } refill && refill.Table == table;

    public void NoteMigration(string topic) => _needsView |= _byTopic.ContainsKey(topic);

    /// <summary>Takes the refills of a new view. An earlier one continues, unless its rows have been reshaped again.
    /// </summary>
    public void Renew(IReadOnlyList<TopicRefill> wanted)
    {
        var byTopic = wanted.ToLookup(refill => refill.Table.Topic);
        var earlier = _byTopic.Values.ToList();
        _byTopic.Clear();
        foreach (var refill in earlier)
        {
            var same = byTopic[refill.Table.Topic].FirstOrDefault(it => it.Table == refill.Table);
            if (same is null || same.Whole != refill.Whole)
            {
                refill.Dispose();
                continue;
            }
            refill.Described = same.Described;
            _byTopic.Add(refill.Table.Topic, refill);
        }
        foreach (var refill in wanted)
        {
            if (!_byTopic.TryAdd(refill.Table.Topic, refill))
                refill.Dispose();
        }
        _needsView = false;
    }

    public void Dispose() => Renew([]);
}
