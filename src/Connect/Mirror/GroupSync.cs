using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Groups;
using Millrace.Client.Routing;

namespace Millrace.Connect.Mirror;

/// <summary>One of the two clusters, with its id.</summary>
internal sealed record MirrorSide(RequestRouter Router, string? Cluster);

/// <summary>
/// Gives groups of the source their offsets in the target, in one round.
/// 1. A translated offset never passes a mirrored record that the group has not consumed.
/// 2. An offset in the target never moves back, and a group that has members there is left alone.
/// 3. An offset does not return to the partition from which it was translated. Only a consumer's progress does.
/// </summary>
internal sealed class GroupSync(
    MirrorSide source, MirrorSide target, ILookup<TopicPartition, Route> routes, Action<Notice> log)
{
    private const string Mark = "mirrored ";

    private readonly RecordMatcher _matcher = new(source.Router, target.Router);

    /// <summary>Receives a group, a partition of the target, and why the group may miss records there.</summary>
    public required Action<string, TopicPartition, string> Skipped { get; init; }

    public async Task RunAsync(string group, CancellationToken cancellation)
    {
        var offsets = await new GroupOffsets(source.Router, group).FetchAsync(cancellation);
        var used = offsets.Keys.SelectMany(id => routes[id])
            .Where(it => offsets[it.From].Metadata != MarkOf(target, it.To, offsets[it.From].Offset)).ToList();
        var inTarget = new GroupOffsets(target.Router, group);
        if (used.Count == 0 || await inTarget.HasMembersAsync(cancellation))
            return;

        var starts = await StartsAsync(source, used.Select(route => route.From), cancellation);
        var firsts = await StartsAsync(target, used.Select(route => route.To), cancellation);
        var present = await inTarget.FetchAsync(cancellation);
        var moved = new List<KeyValuePair<TopicPartition, GroupOffset>>();
        foreach (var route in used.Where(it => starts.ContainsKey(it.From) && firsts.ContainsKey(it.To)))
        {
            var (offset, metadata) = offsets[route.From];
            if (!IsDue(route, offset, starts[route.From], present.GetValueOrDefault(route.To).Offset))
                continue;
            if (route.IsReturn && await _matcher.MayHaveDivergedAsync(route, offset, cancellation))
            {
                log($"group {group.As("group")} keeps its offset of {route.To.ToString().As("partition")}: its "
                    + $"records differ from its copy's, or cannot be read. After a restore, delete the copy and reset "
                    + $"its mirror");
                continue;
            }
            var translated = await _matcher.TranslateAsync(route, offset, firsts[route.To], cancellation);
            if (route.IsReturn)
            {
                long? former = present.TryGetValue(route.To, out var own) ? own.Offset : null;
                ReportSkipped(group, route, former, starts[route.From], (firsts[route.To], translated));
            }
            var isConsumers = metadata.Length > 0 && !metadata.StartsWith(Mark, StringComparison.Ordinal);
            moved.Add(new(route.To, new(translated, isConsumers ? metadata : MarkOf(source, route.From, translated))));
        }

        // A consumer may have come and gone while records were compared.
        present = await inTarget.FetchAsync(cancellation);
        await inTarget.CommitAsync(moved.OrderBy(it => it.Value.Offset).DistinctBy(it => it.Key)
            .Where(it => !present.TryGetValue(it.Key, out var old) || old.Offset < it.Value.Offset), cancellation);
    }

    /// <param name="start">The source's log start.</param>
    /// <param name="present">The group's offset in the target.</param>
    private static bool IsDue(Route route, long offset, long start, long present)
    {
        // An offset without a mark may be a translation too, unless it is beyond what a translation would give.
        if (route.IsReturn)
            return offset > Math.Max(start, route.Reversed().Translate(present));

        // If nothing is copied yet of the records that the group has read, their copies will give the exact offset.
        return offset <= start || route.Positions.Any(position => position.Next > 0);
    }

    /// <summary>The metadata of a translated offset. It has the offset, because a client may commit it again.</summary>
    private static string MarkOf(MirrorSide origin, TopicPartition id, long translated) =>
        $"{Mark}{translated} from {id.Topic} in {origin.Cluster}";

    private static Task<Dictionary<TopicPartition, long>> StartsAsync(
        MirrorSide side, IEnumerable<TopicPartition> partitions, CancellationToken cancellation) =>
        side.Router.OffsetsAsync(partitions.Distinct(), OffsetSpec.Earliest, cancellation);

    /// <summary>Reports the original's records that a returning group passes, although the copy lacks them.</summary>
    /// <param name="present">The group's offset in the original; null if it has none.</param>
    /// <param name="copyStart">The copy's log start. The group may not have read what was before it.</param>
    /// <param name="passed">From the original's log start to the group's new offset.</param>
    private void ReportSkipped(string group, Route route, long? present, long copyStart, (long From, long To) passed)
    {
        var from = Math.Max(present ?? 0, passed.From);
        var leftOut = route.Positions.SelectMany(position => position.LeftOut).Distinct().Order()
            .Where(offset => offset >= from && offset < passed.To).ToList();
        if (leftOut.Count > 0)
            Skipped(group, route.To, $"the mirror has left out offsets such as {string.Join(", ", leftOut)}");

        var expired = Math.Min(route.Runs.Where(run => run.Source < copyStart)
            .Max(run => (long?)run.Target + Math.Min(copyStart - run.Source, run.Count)) ?? 0, passed.To);
        if (present is not null && from < expired)
            Skipped(group, route.To, $"the copies of offsets {from} to {expired - 1} have expired, perhaps unread");
    }
}
