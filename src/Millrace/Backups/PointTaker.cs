using System.Security.Cryptography;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Coordinators;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Core.Controller;
using Millrace.Core.Transactions;
using Millrace.Protocol.Messages;
using Millrace.Streams.Catalogs;

namespace Millrace.Backups;

/// <summary>
/// Takes <see cref="RestorePoint"/>s as a client of its own cluster. The log does not say which markers in different
/// partitions end the same transaction, so all coordinators pause their commits while the ends are read. Discard it
/// after a failure.
/// </summary>
internal sealed class PointTaker(RequestRouter router, NodeMetadata metadata)
{
    public const string SourceOffsetsTopic = "connect-offsets";

    /// <summary>About five minutes. An open transaction delays the uploads of its partitions until it ends.</summary>
    private const int MaxUploadRetries = 35;

    private static readonly ExponentialBackoff UploadBackoff = new(FirstMs: 100, MaxMs: 10_000);
    private static readonly TimeSpan MarkerBackoff = TimeSpan.FromMilliseconds(2);

    private readonly List<TableCopy> _tables =
    [
        new(router, TopicName.ConsumerOffsets), new(router, TopicName.ShareGroupState), new(router, IConnectors.Topic),
        new(router, SourceOffsetsTopic), new(router, RestoredOffsets.Topic),
        new(router, CatalogTopic.Name),
    ];

    private (TopicsImage Topics, long Tables, long Ends)? _taken;

    /// <summary>The metadata at the last point.</summary>
    public ClusterImage Image { get; private set; } = ClusterImage.Empty;

    private long TablesVersion => _tables.Sum(table => table.Version);

    private IEnumerable<TopicImage> Tiered => Image.Topics.Values.Where(topic => topic.IsTiered);

    /// <summary>Returns null if nothing has changed since the last point.</summary>
    public async Task<RestorePoint?> TakeAsync(CancellationToken cancellation)
    {
        // Only what is written after this first read has to be read during the pause.
        await CatchUpAsync(cancellation);
        var ends = await OffsetsAsync(OffsetSpec.Latest, cancellation);
        if (_taken == (Image.Topics, TablesVersion, ends.Values.Sum()))
            return null;
        Dictionary<TopicPartition, long> stable = [];
        await WhilePausedAsync(async () =>
        {
            await CatchUpAsync(cancellation);
            stable = await OffsetsAsync(OffsetSpec.LastStable, cancellation);
            ends = await OffsetsAsync(OffsetSpec.Latest, cancellation);
        }, cancellation);
        _taken = (Image.Topics, TablesVersion, ends.Values.Sum());
        var starts = await AwaitUploadsAsync(ends, cancellation);
        return new RestorePoint(
            Image.Topics.Values.ToDictionary(topic => $"{topic.Id}", Describe),
            _tables.ToDictionary(table => table.Topic, table => table.Rows()));

        PointTopic Describe(TopicImage topic) => new(topic.Name,
        [
            .. topic.PartitionIds.Where(ends.ContainsKey)
                .Select(id => new PointPartition(stable[id], ends[id], topic.IsUploading && starts[id] < ends[id])),
        ]);
    }

    private Task CatchUpAsync(CancellationToken cancellation)
    {
        Image = metadata.Image;
        return Task.WhenAll(_tables.Select(table => table.CatchUpAsync(Image, cancellation)));
    }

    private async Task WhilePausedAsync(Func<Task> read, CancellationToken cancellation)
    {
        var pause = RandomNumberGenerator.GetInt32(1, int.MaxValue);
        List<ListTransactionsResponse> resumed;
        try
        {
            while (!AreSettled(await SendAsync(BackupStep.Pause, pause, cancellation)))
                await Task.Delay(MarkerBackoff, cancellation);
            await read();
        }
        finally
        {
            resumed = await SendAsync(BackupStep.Resume, pause, cancellation);
        }

        RequirePaused(resumed);
    }

    /// <summary>Whether every commit is complete, and this node knows every topic that one may have written.</summary>
    private bool AreSettled(List<ListTransactionsResponse> responses)
    {
        RequirePaused(responses);
        return responses.All(it => it.TransactionStates.Count == 0 && it.MetadataOffset <= metadata.EndOffset.Value);
    }

    private void RequirePaused(List<ListTransactionsResponse> responses)
    {
        var partitions = metadata.Image.Find(TopicName.TransactionState)?.Partitions.Length ?? 0;
        if (responses.SelectMany(it => it.PausedPartitions).Distinct().Count() < partitions)
            throw new IOException("a transaction coordinator is unavailable, or too slow to pause its commits");
    }

    /// <summary>Returns the partitions' start offsets.</summary>
    private async Task<Dictionary<TopicPartition, long>> AwaitUploadsAsync(
        Dictionary<TopicPartition, long> ends, CancellationToken cancellation)
    {
        for (var retry = 0; ; retry++)
        {
            var uploaded = await OffsetsAsync(OffsetSpec.LatestTiered, cancellation);
            var starts = await OffsetsAsync(OffsetSpec.Earliest, cancellation);
            if (Tiered.FirstOrDefault(HasChanged) is { } changed)
                throw new IOException($"topic {changed.Name} was changed or had an unclean election meanwhile");
            var pending = Tiered.Where(topic => topic.IsUploading).SelectMany(topic => topic.PartitionIds)
                .Where(id => Math.Max(starts[id], uploaded[id] + 1) < ends[id]).ToList();
            if (pending.Count == 0)
                return starts;
            if (retry == MaxUploadRetries)
                throw new IOException($"{pending[0]} is not uploaded yet, or has a long transaction");
            await SendAsync(BackupStep.Upload, 0, cancellation);
            await Task.Delay(UploadBackoff.Delay(retry), cancellation);
        }
    }

    private bool HasChanged(TopicImage topic) => metadata.Image.Find(topic.Id) is not { } now
        || now.IsUploading != topic.IsUploading
        || topic.Partitions.Zip(now.Partitions).Any(it => it.First.UncleanEpoch != it.Second.UncleanEpoch);

    private async Task<Dictionary<TopicPartition, long>> OffsetsAsync(OffsetSpec spec, CancellationToken cancellation)
    {
        var partitions = Tiered.SelectMany(topic => topic.PartitionIds).ToList();
        var offsets = await router.OffsetsAsync(partitions, spec, cancellation);
        return offsets.Count == partitions.Count ? offsets
            : throw new IOException($"{partitions.Find(id => !offsets.ContainsKey(id))} has no leader");
    }

    private async Task<List<ListTransactionsResponse>> SendAsync(
        BackupStep step, long pause, CancellationToken cancellation)
    {
        var message = new ListTransactionsRequest
        {
            StateFilters = [nameof(TransactionStatus.PrepareCommit)],
            DurationFilter = long.MinValue,
            BackupStep = (sbyte)step,
            PauseId = pause,
        };
        var request = new Request<ListTransactionsResponse>(ApiKey.ListTransactions, message, 2, it => it.ErrorCode);
        return [.. (await router.EachAsync(request, "transactions", cancellation)).Select(it => it.Response)];
    }
}
