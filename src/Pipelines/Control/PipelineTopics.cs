using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Pipelines.Control;

/// <summary>The topics of a pipeline's source or of a stream, as its connector may see them.</summary>
/// <param name="source">A capture, or the result of <see cref="OwnTopics.WriterOf"/>.</param>
internal sealed class PipelineTopics(ConnectorConfig source, string bootstrapServers) : IDisposable
{
    /// <summary>A day less than the topics' min.compaction.lag.ms, which leaves a new reader that day.</summary>
    private static readonly TimeSpan Uncompacted = TimeSpan.FromDays(6);

    private readonly RequestRouter _router = new(source.ClientSettings(bootstrapServers));
    private readonly string _prefix = source.Given[CaptureProperties.TopicPrefix] + ".";

    /// <summary>The name that the events have for their source.</summary>
    public string LogicalName { get; init; } = source.Given[CaptureProperties.TopicPrefix];

    private string Checkpoints => OwnTopics.CheckpointsOf(source.Name);

    public bool IsOfStream => source[KafkaProperties.OffsetStorageTopic] == Checkpoints;

    private bool HasRowTopics => JournalProperties.EventsOf(source.Given) is not null;

    /// <summary>The topics that exist, of those that the source could write.</summary>
    public async Task<List<string>> NamesAsync(CancellationToken cancellation) =>
    [
        .. (await _router.MetadataAsync(null, cancellation)).Topics.Select(topic => topic.Name).OfType<string>()
            .Where(topic => topic.StartsWith(_prefix, StringComparison.Ordinal) || IsInternal(topic)),
    ];

    /// <summary>Whether a table's topic has records that are old enough for compaction.</summary>
    public async Task<bool> MayBeCompactedAsync(CancellationToken cancellation)
    {
        var ofTables = (await PartitionsAsync(cancellation)).FindAll(id => id.Topic.IndexOf('.', _prefix.Length) > 0);
        var written = (await _router.AllOffsetsAsync(ofTables, OffsetSpec.Latest, cancellation))
            .Where(end => end.Value > 0).Select(end => end.Key).ToList();
        var recent = OffsetSpec.At(DateTimeOffset.UtcNow - Uncompacted);
        return (await _router.AllOffsetsAsync(written, recent, cancellation)).Any(first => first.Value != 0);
    }

    /// <summary>The topics that the source has written. Those of applications may have its prefix too.</summary>
    /// <param name="schemas">The names that follow the prefix in the topics of its tables.</param>
    /// <param name="written">The topics that its connector reports.</param>
    /// <param name="warnings">Gets a line for each other topic that is named like a table's.</param>
    public async Task<List<string>> OwnAsync(IEnumerable<string> schemas, IReadOnlyList<string> written,
        List<string> warnings, CancellationToken cancellation)
    {
        var starts = schemas.Select(schema => TopicCharacters.Sanitised($"{_prefix}{schema}.")).ToList();
        var all = await NamesAsync(cancellation);
        var own = all.FindAll(
            it => IsInternal(it) || written.Contains(it) || it[_prefix.Length..] is "transaction" or "message");
        if (HasRowTopics)
            own.AddRange(all.Intersect([new TopicNaming(source).Migrations]).Except(own).ToList());
        var alike = all.Except(own).Where(it => starts.Exists(start => it.StartsWith(start, StringComparison.Ordinal)));
        foreach (var topic in alike.ToList())
        {
            if (await HasOthersRecordsAsync(topic, cancellation))
                warnings.Add($"topic {topic} stays, because it does not begin with the events of a table of its name. "
                    + $"To remove it, run 'millrace topic delete {topic}'");
            else
                own.Add(topic);
        }
        return own;
    }

    public async Task DeleteAsync(List<string> names, CancellationToken cancellation)
    {
        if (names.Count == 0)
            return;
        var request = new DeleteTopicsRequest { TopicNames = names, TimeoutMs = RequestRouter.ControllerTimeoutMs };
        var response = await _router.ControllerAsync(new Request<DeleteTopicsResponse>(ApiKey.DeleteTopics, request, 5,
            deleted => deleted.Responses.FirstOrDefault()?.ErrorCode ?? ErrorCode.None), cancellation);
        foreach (var topic in response.Responses)
            ClusterException.Check(topic.ErrorCode, $"topic {topic.Name}");
    }

    public void Dispose() => _router.Dispose();

    /// <summary>Judges by the first record that has a value.</summary>
    private async Task<bool> HasOthersRecordsAsync(string topic, CancellationToken cancellation)
    {
        using var fetches = new PartitionFetches(_router, IsolationLevel.ReadUncommitted);
        fetches.Add(topic, await _router.RangesAsync(topic, cancellation) ?? []);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            if (fetched.SelectMany(data => data.Records).FirstOrDefault(it => !it.ValueBytes.IsNull) is not { } first)
                continue;
            if (HasRowTopics && first.Header("__debezium.context.connectorLogicalName") is { } writer)
                return Encoding.UTF8.GetString(writer) != LogicalName;
            var change = ChangeEvent.Parse(first.Value);
            return change.Source("name") != LogicalName
                || change.Table is not var (schema, table) || new TopicNaming(source).TopicOf(schema, table) != topic;
        }
        return false;
    }

    /// <summary>A capture that began without a journal keeps its position in a topic that others share.</summary>
    public bool IsInternal(string topic)
    {
        if (IsOfStream)
            return topic == Checkpoints;
        var name = source[CaptureProperties.TopicPrefix];
        var isOffsets = topic == SourceProperties.OffsetsTopicOf(name)
            && topic == source[KafkaProperties.OffsetStorageTopic]
            && topic != KafkaProperties.OffsetStorageTopic.Default;
        return JournalProperties.HasJournal(source.Given)
            && (isOffsets || topic == source[JournalProperties.Topic] || topic == StateTopic.NameOf(name));
    }

    private async Task<List<TopicPartition>> PartitionsAsync(CancellationToken cancellation) =>
    [
        .. from topic in (await _router.MetadataAsync(null, cancellation)).Topics
           where topic.Name!.StartsWith(_prefix, StringComparison.Ordinal)
           from partition in Enumerable.Range(0, topic.Partitions.Count)
           select new TopicPartition(topic.Name!, partition),
    ];
}
