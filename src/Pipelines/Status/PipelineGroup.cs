using System.Diagnostics;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Pipelines.Status;

/// <summary>
/// Reports a target's position as offsets of its sink's consumer group in the tables' topics, for Kafka's tools. It
/// samples the topics' ends, and commits a sample once the target has passed it. Owned by one task.
/// Invariant: no offset passes a change that the target has yet to get.
/// </summary>
internal sealed class PipelineGroup(ConnectorConfig sink, string bootstrapServers) : IDisposable
{
    private const int MaxSamples = 32;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>The offsets of a group without members expire, so they are committed again.</summary>
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(10);

    private readonly RequestRouter _router = new(sink.Cluster(bootstrapServers, $"connector-{sink.Name}"));
    private readonly List<Sample> _samples = [];
    private Stopwatch? _sinceRenewal;

    private GroupOffsets Group => new(_router, sink.GroupId);

    /// <summary>A group that cannot be deleted expires.</summary>
    public static async Task DeleteAsync(ConnectorConfig sink, string bootstrapServers)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        using var own = new PipelineGroup(sink, bootstrapServers);
        await own.Group.DeleteGroupAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <param name="reached">For each topic, the journal's offset before which the target has its changes.</param>
    public async Task ReportAsync(Dictionary<string, long> reached, IJournal journal, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        var committed = await Group.FetchAsync(timeout.Token);
        var ends = await SampleAsync(reached.Keys, journal, timeout.Token);
        var starts = await _router.AllOffsetsAsync(
            [.. ends.Keys.Except(committed.Keys)], OffsetSpec.Earliest, timeout.Token);
        var offsets = ends.Keys.ToDictionary(id => id, OffsetOf);
        var renews = _sinceRenewal is null || _sinceRenewal.Elapsed > RenewalInterval;
        await Group.CommitAsync(renews ? offsets : offsets.Except(committed), timeout.Token);
        if (renews)
            _sinceRenewal = Stopwatch.StartNew();

        var slowest = reached.Values.Min();
        _samples.RemoveRange(0, Math.Max(0, _samples.FindLastIndex(it => it.Journal.Offset <= slowest)));
        var ofFormerTables = committed
            .Where(it => it.Value.Metadata == IPipelineHost.OffsetMetadata && !reached.ContainsKey(it.Key.Topic));
        await Group.DeleteAsync(ofFormerTables.Select(it => it.Key), timeout.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        GroupOffset OffsetOf(TopicPartition id)
        {
            var passed = _samples.FindLast(it => it.Journal.Offset <= reached[id.Topic])?.Ends.GetValueOrDefault(id);
            var known = committed.TryGetValue(id, out var earlier) ? earlier.Offset : starts[id];
            return new(Math.Min(ends[id], Math.Max(known, passed ?? 0)), IPipelineHost.OffsetMetadata);
        }
    }

    public void Dispose() => _router.Dispose();

    /// <summary>Returns the topics' ends. The journal's end is read after them, and so has all their changes.</summary>
    private async Task<Dictionary<TopicPartition, long>> SampleAsync(
        IEnumerable<string> topics, IJournal journal, CancellationToken cancellation)
    {
        var partitions = from topic in (await _router.MetadataAsync(topics, cancellation)).Topics
                         from partition in topic.Partitions
                         select new TopicPartition(topic.Name!, partition.PartitionIndex);
        var ends = await _router.AllOffsetsAsync([.. partitions], OffsetSpec.Latest, cancellation);
        var isKnown = _samples is [.., var last] && !ends.Except(last.Ends).Any();
        if (isKnown || await journal.EndAsync(cancellation) is not { } end)
            return ends;
        _samples.RemoveAll(it => it.Journal.Journal != end.Journal);
        _samples.Add(new Sample(end, ends));

        // A target that is far behind keeps samples all along its backlog.
        if (_samples.Count > MaxSamples)
            _samples.RemoveAt(Enumerable.Range(1, MaxSamples - 1)
                .MinBy(at => _samples[at + 1].Journal.Offset - _samples[at - 1].Journal.Offset));
        return ends;
    }

    private sealed record Sample(JournalPosition Journal, Dictionary<TopicPartition, long> Ends);
}
