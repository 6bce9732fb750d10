using Millrace.Base;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>Functions that return the places of the dead letters which something later in their topic replaces.
/// </summary>
/// <param name="ByRecord">Takes a record that the transforms have passed.</param>
/// <param name="ByTombstone">
/// Takes any tombstone, even one that is not sent: after compaction it is all that is left of the changes that were.
/// </param>
internal sealed record ReplacedLetters(
    Func<SinkRecord, IEnumerable<int>> ByRecord, Func<SinkRecord, IEnumerable<int>> ByTombstone);

/// <summary>
/// Finds the dead letters that would undo a later record at the receiver of a <see cref="Relay"/>: states of the same
/// row or resource, and either side of a deletion. Plain events that only share a key do not replace each other.
/// </summary>
internal sealed class RelayedLetters(Relay relay, SinkContext context, SinkPipeline pipeline)
{
    private const string DebeziumKeySuffix = ".Key";

    private readonly IRecordConverter _keys = context.Config.KeyConverter();

    public async Task<ReplacedLetters> IndexAsync(
        SinkItem[] items, List<int> places, RequestRouter router, CancellationToken cancellation)
    {
        var compacted = new HashSet<string>();
        foreach (var topic in places.Select(i => items[i].Partition.Topic).Distinct())
        {
            if (await router.SettingAsync(topic, "cleanup.policy", cancellation) is not { } policy)
                context.Log($"Cannot read the cleanup.policy of topic {topic.As("topic")}, so its plain records are "
                    + $"replayed as events. Allow DescribeConfigs on the topic");
            else if (policy.Contains("compact", StringComparison.Ordinal))
                compacted.Add(topic);
        }
        var states = places
            .Where(i => compacted.Contains(items[i].Partition.Topic) || IsOfRow(items[i].Record!)).ToHashSet();
        var byKey = LookupBy(record => KeyOf(record).Value);
        var byResource = LookupBy(ResourceOf);
        return new ReplacedLetters(ByRecord, ByTombstone);

        IEnumerable<int> ByRecord(SinkRecord later) => later.IsTombstone && !relay.SendsTombstones ? []
            : byKey[KeyOf(later).Value].Where(i => later.IsOfDeletedRow || states.Contains(i))
                .Union(byResource[ResourceOf(later)]);

        IEnumerable<int> ByTombstone(SinkRecord tombstone) =>
            byKey[KeyOf(tombstone).Value].Where(i => states.Contains(i) && !items[i].Record!.IsOfDeletedRow);

        ILookup<Value, int> LookupBy(Func<SinkRecord, Value> keyOf) => places
            .Select(i => KeyValuePair.Create(keyOf(items[i].Record!), i)).Where(it => !it.Key.IsNull)
            .ToLookup(it => it.Key, it => it.Value);
    }

    /// <summary>
    /// A relay sends a record's value, so that gets the row which the letter has completed. It goes under the letter's
    /// offset, because the receiver would ignore the later one as a repeat.
    /// </summary>
    public static SinkRecord Completed(SinkRecord later, SinkRecord letter) => later with
    {
        Raw = letter.Raw,
        Value = Value.Of(later is { Operation: not null, Value.Struct: { } envelope }
            ? envelope.With(envelope.Schema, "after", Value.Of(later.Row)) : later.Row),
        Headers = [.. later.Headers.Where(it => later.HasUnchangedFields || it.Name != ChangeReader.UnchangedHeader)],
    };

    /// <summary>The key's schema also marks a row that the source has flattened, or that the sink reads as text.
    /// </summary>
    private bool IsOfRow(SinkRecord letter)
    {
        pipeline.Convert(letter.Partition, letter.Raw, out var value);
        return letter.IsOfDeletedRow || (value is not null && ChangeReader.IsEnvelope(value))
            || KeyOf(letter).Schema?.Name?.EndsWith(DebeziumKeySuffix, StringComparison.Ordinal) == true
            || letter.Raw.Key.AsSpan().IndexOf(".Key\"},\"payload\":"u8) >= 0;
    }

    /// <summary>The key in the topic. A transform may give the events of several rows one key.</summary>
    private (Schema? Schema, Value Value) KeyOf(SinkRecord record)
    {
        try
        {
            return _keys.Read(record.Partition.Topic, record.Raw.Key, record.Raw.Headers);
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            return (null, Value.OfBytes(record.Raw.Key)); // A sink that uses no keys may have any key converter.
        }
    }

    private Value ResourceOf(SinkRecord record)
    {
        try
        {
            return relay.ResourceOf?.Invoke(record) ?? default;
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            return default; // The write refuses such a record.
        }
    }
}
