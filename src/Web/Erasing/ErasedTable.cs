using Millrace.Client.Consuming;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Core.Model;
using Millrace.Web.Feeds;
using Millrace.Web.Tracing;

namespace Millrace.Web.Erasing;

/// <summary>The rows to erase of one table, or the keys of one plain topic.</summary>
/// <param name="names">Null for a plain topic.</param>
/// <param name="topics">That of its capture, and one for each stream with its own.</param>
internal sealed class ErasedTable(JournalTable? names, IReadOnlyList<string> key, List<TopicErasure> topics)
{
    private readonly OrderedDictionary<TopicErasure, RowSearch> _searches = [];

    /// <summary>For the given keys that may mean another one: that key.</summary>
    private readonly Dictionary<string, string> _otherReadings = [];
    /// <summary>The given keys that are extended JSON, as they were typed.</summary>
    private readonly HashSet<string> _spelt = [];

    private int _searchedIds;

    /// <summary>Those of a plain topic are compared as they are spelt.</summary>
    public KeyValues Values { get; init; } = new(row: null);

    public JournalTable? Names => names;

    public IReadOnlyList<string> Key => key;

    public bool HasTopic => topics.Count > 0;

    public List<RowLink> Links { get; } = [];

    /// <summary>The keys that the user has given; empty for a table that only refers to those.</summary>
    public HashSet<string> Given { get; } = [];

    /// <summary>The keys that are given or found. The links of other tables share this set.</summary>
    public HashSet<string> Ids { get; } = [];

    /// <summary>Whether its links have got keys since its last search.</summary>
    public bool NeedsSearch => HasTopic && Links.Sum(link => link.Ids.Count) != _searchedIds;

    public bool Has(string topic) => topics.Exists(it => it.Name == topic);

    public void Give(IEnumerable<string[]> keys)
    {
        foreach (var parts in keys)
        {
            if (key.Count > 0 && parts.Length != key.Count)
                throw ErasurePlan.Refusal(RefusalKind.Invalid, $"Give a value for each of {string.Join(", ", key)}");
            var named = key.Select(column => ValueOf(column, parts)).OfType<string>().ToArray();
            var texts = named.Length == parts.Length ? named : parts;
            var id = RowEvent.IdOf(texts.Select((text, at) => Values.Of(key.ElementAtOrDefault(at) ?? "", text)));
            Given.Add(id);
            if (Values.AreOfDocuments && texts is [['{', ..]])
                _spelt.Add(RowEvent.IdOf(texts));
            if (texts is [var only] && Values.OtherReadingOf(only) is { } other)
                _otherReadings[id] = RowEvent.IdOf([other]);
        }
        Ids.UnionWith(Given);
        Links.Add(new RowLink(key, Given));

        static string? ValueOf(string column, string[] values) =>
            Array.Find(values, it => it.StartsWith($"{column}=", StringComparison.Ordinal))?[(column.Length + 1)..];
    }

    /// <summary>A target's key and its pseudonym keep an _id's type, which a comparison by value drops.</summary>
    public RowLink WithSpellings(RowLink link) =>
        link.Ids == Given ? link with { Ids = [.. Given, .. _spelt] } : link;

    public RowEvent EventOf(ReadRecord record, string topic) => new(record, topic, key, Values);

    public bool Selects(RowEvent change) =>
        Links.Exists(it => change.Find(it.Columns) is { } id && it.Ids.Contains(id));

    public async Task SearchAsync(KafkaClient client, CancellationToken cancellation)
    {
        await SearchTopicsAsync(client, cancellation);
        var doubtful = _otherReadings.Where(it => !IsFound(it.Key) && !Given.Contains(it.Value)).ToList();
        _otherReadings.Clear();
        if (doubtful.Count > 0)
        {
            Given.UnionWith(doubtful.Select(it => it.Value));
            await SearchTopicsAsync(client, cancellation);
            var unmeant = doubtful.ConvertAll(it => IsFound(it.Value) ? it.Key : it.Value);
            Given.ExceptWith(unmeant);
            Ids.ExceptWith(unmeant);
        }
        _searchedIds = Links.Sum(link => link.Ids.Count);
        var all = _searches.Values;
        Ids.UnionWith(all.SelectMany(it => it.Found).Except(all.SelectMany(it => it.Reused)));
    }

    public void AddTo(ErasurePlan plan)
    {
        foreach (var (topic, search) in _searches)
            AddTo(plan, topic, search);
    }

    private bool IsFound(string id) => _searches.Values.Any(search => search.Found.Contains(id));

    private async Task SearchTopicsAsync(KafkaClient client, CancellationToken cancellation)
    {
        foreach (var topic in topics)
            _searches[topic] = await SearchAsync(topic, client, cancellation);
    }

    private async Task<RowSearch> SearchAsync(TopicErasure topic, KafkaClient client, CancellationToken cancellation)
    {
        var search = await ScanAsync(topic, first: null);
        if (search.IsAmbiguous)
        {
            throw ErasurePlan.Refusal(RefusalKind.Invalid, "Keys with different fields have those values in topic "
                + $"{topic.Name}. Give each as FIELD=VALUE, or as =VALUE for a key that is no object");
        }
        if (search.Live > 0)
        {
            throw ErasurePlan.Refusal(RefusalKind.Conflict, $"{search.Live} of the rows are not deleted in topic "
                + $"{topic.Name}. Delete them in the source first. Nothing was erased");
        }
        var hasReferringRows = search.Found.Count > 0 && Links.Exists(link => link.Ids != Given);
        return hasReferringRows ? await ScanAsync(topic, search) : search;

        async Task<RowSearch> ScanAsync(TopicErasure scanned, RowSearch? first)
        {
            // The topic may have events from before its pseudonyms, and a found key may be a pseudonym already.
            var links = Links.ConvertAll(
                it => scanned.LinkOf(WithSpellings(it)) is { } own ? own with { Ids = [.. it.Ids, .. own.Ids] } : it);
            var next = new RowSearch(links, isTable: names is not null, scanned.IsCompacted, first);
            await foreach (var (_, stored) in scanned.ScanAsync())
            {
                var record = await client.Cluster.Schemas.OpenAsync(scanned.Name, stored, cancellation);
                next.Take(EventOf(record, scanned.Name));
            }
            return next;
        }
    }

    private void AddTo(ErasurePlan plan, TopicErasure topic, RowSearch search)
    {
        var ranges = search.Ranges;
        if (Links.Exists(link => topic.LinkOf(link) is null))
            plan.Leave("rows", topic.Name, "a key's column is shifted, cut, excluded or hashed as bytes there");
        if (Given.Count(id => !IsFound(id)) is > 0 and var missing)
        {
            plan.Leave("key", topic.Name, $"{missing} of the keys are in no readable record; check their spelling",
                ErasedPlace.NotFound);
        }

        // Without a range, the order still removes the deleted records that remain in the first segment.
        plan.Add("topic", $"the records of {search.Found.Count} keys, and all before the topic's start",
            topic.Removal(ranges));
        if (names is not null && ranges.Any(some => some.Any(it => it.Last == RecordFate.Tombstone)))
        {
            plan.Leave("readers", topic.Name, "deletes that have old values and are not in JSON become tombstones. "
                + "A reader that is behind and skips tombstones keeps those rows");
        }
        if (search.Reused.Count() is > 0 and var reused)
            plan.Leave("rows", topic.Name, $"other rows had {reused} of the keys too, so references to those stay");
        if (search.Found.Count > 0 && (names is not null || topic.IsCompacted))
            plan.LeaveTombstones(topic);
        if (search.Moved > 0)
            plan.Leave("rows", topic.Name, $"{search.Moved} rows were updated to refer elsewhere, and are left whole");
        if (search.Unreadable > 0)
            plan.Leave("rows", topic.Name, $"{search.Unreadable} records cannot be decoded, or lack the foreign key");
        if (search.HasLoneTombstones)
        {
            plan.Leave("rows", topic.Name, "rows that are already compacted cannot be traced. The rows that referred "
                + $"to them{(topic.HasCopies ? ", and their other replicas," : "")} wait for their own compaction",
                ErasedPlace.Due);
        }

        bool IsFound(string id) =>
            search.Found.Contains(id) || topic.LinkOf(new RowLink(key, [id]))?.Ids.Overlaps(search.Found) == true;
    }
}
