using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Connect.Journal;

/// <summary>The settings of a journal's topic, and the deletion of its records.</summary>
internal sealed class JournalTopic(RequestRouter router, ConnectorConfig config)
{
    private const long MinSegmentBytes = 1 << 20;
    private const long MaxSegmentBytes = 32 << 20;

    private readonly long _maxBytes = config[JournalProperties.MaxBytes];

    public string Name { get; } = config[JournalProperties.Topic];

    /// <summary>Only its size and its readers may delete records. Small segments give the disk space back soon.
    /// </summary>
    public Dictionary<string, string> Settings => new()
    {
        ["cleanup.policy"] = "delete",
        ["retention.ms"] = "-1",
        ["retention.bytes"] = $"{_maxBytes}",
        ["segment.bytes"] = $"{Math.Clamp(_maxBytes / 8, MinSegmentBytes, MaxSegmentBytes)}",
    };

    /// <summary>The last commit; null if there is none.</summary>
    public async Task<JournalCommit?> EndAsync(CancellationToken cancellation)
    {
        using var cursor = new FrameCursor(router, config);
        return await new CommitFinder(cursor).EndAsync(cancellation);
    }

    /// <summary>Deletes the records before an offset, which may be beyond the end.</summary>
    public async Task DeleteBeforeAsync(long offset, CancellationToken cancellation)
    {
        if ((await router.RangesAsync(Name, cancellation))?[0] is not { End: { } end } whole || offset <= whole.Next)
            return;
        var partition = new TopicPartition(Name, 0);
        var request = new Request<DeleteRecordsResponse>(ApiKey.DeleteRecords, new DeleteRecordsRequest
        {
            Topics = [new() { Name = Name, Partitions = [new() { Offset = Math.Min(offset, end) }] }],
            TimeoutMs = RequestRouter.ControllerTimeoutMs,
        }, 2, _ => ErrorCode.None);
        await router.LeadersAsync<long>([partition], async (leader, _) =>
        {
            var result = (await leader.CallAsync(request, cancellation)).Topics[0].Partitions[0];
            return [(partition, result.ErrorCode, result.LowWatermark)];
        }, cancellation);
    }
}
