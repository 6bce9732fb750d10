using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// Compares the store's log with what a node has. A store that was restored from a backup continues with other batches
/// at the same offsets and in the same epochs, so only the batches themselves tell.
/// </summary>
internal sealed class StoreHistory
{
    private readonly SortedSet<int> _served = [];
    private bool _hasChanges;
    private bool _hasCommonBatch;

    private StoreHistory()
    {
    }

    /// <summary>Whether the store can be abandoned without loss: no broker has served and no user has changed it.
    /// </summary>
    public bool IsUnused => !_hasChanges && _served.Count == 0;

    /// <summary>The brokers that were unfenced in the part of the log that the node lacks.</summary>
    public IReadOnlyList<int> Served => [.. _served];

    /// <summary>Finds out whether the store's log has all of a node's. A part that a snapshot replaces counts.
    /// </summary>
    /// <param name="store">The store.</param>
    /// <param name="state">Its state, read after the node's log was noted.</param>
    /// <param name="end">The end of the node's log.</param>
    /// <param name="last">The header of its last batch; null if it has only a snapshot.</param>
    /// <param name="done">Gets null if the store did not respond.</param>
    public static void Contains(QuorumSession store, StoreState state, Offset end, byte[]? last, Action<bool?> done)
    {
        if (state.End < end.Value || last is null)
        {
            done(state.End >= end.Value);
            return;
        }

        var (key, after) = QuorumKeys.Only(QuorumKeys.Batch(new Offset(RecordBatch.FromHeader(last).BaseOffset)));
        store.Read(key, after, 1, found =>
        {
            if (found is { Entries: [var stored] })
                done(stored.Value.AsSpan().StartsWith(last));
            else if (found is null)
                done(null);
            else // The log is trimmed only from its start.
                store.Read(QuorumKeys.Log, key, 1, older => done(older is null ? null : older.Entries.Count == 0));
        });
    }

    /// <summary>Reads what the store has and the copy lacks. The result is null if the store did not respond.</summary>
    /// <param name="store">The store.</param>
    /// <param name="state">Its state, with a cluster.</param>
    /// <param name="copy">The node's copy; null if it continues none of the store's batches.</param>
    /// <param name="done">Gets the result.</param>
    public static void Beyond(QuorumSession store, StoreState state, MetadataCopy? copy, Action<StoreHistory?> done)
    {
        var history = new StoreHistory();
        ReadFrom(QuorumKeys.Log);

        void ReadFrom(string key) => store.ReadLog(key, range =>
        {
            foreach (var entry in range?.Entries ?? [])
                history.Add(entry.Value, copy);
            if (range is { Entries: [.., var last] })
            {
                ReadFrom(QuorumKeys.Only(last.Key).To);
                return;
            }

            // A later snapshot than that of the formation may hide changes.
            var isTrimmed = state[QuorumKeys.Snapshot] is { } snapshot
                && !SnapshotRecord.Of(snapshot).Upload.EndsWith(state.Cluster!.Generation, StringComparison.Ordinal);
            history._hasChanges |= isTrimmed && !history._hasCommonBatch;
            done(range is null ? null : history);
        });
    }

    /// <summary>Whether the controller writes such a record by itself, before any broker serves.</summary>
    private static bool IsAutomatic(IMessage record, bool isOfActivation) => record
        is RegisterBrokerRecord or BrokerRegistrationChangeRecord or PartitionChangeRecord or NoOpRecord
        or BeginTransactionRecord or EndTransactionRecord or AbortTransactionRecord or ProducerIdsRecord
        or ConfigRecord { Name: ReplicationDefaults.MinInSync, ResourceName: ConfigsImage.AllBrokers }
        || isOfActivation;

    private void Add(byte[] bytes, MetadataCopy? copy)
    {
        var loaded = new LoadedMetadata();
        if (RecordBatch.TryRead(bytes, out var batch) != RecordBatchError.None || !loaded.TryAdd(batch))
            throw new FormatException("a batch is damaged");
        var offset = new Offset(batch.BaseOffset);
        var isCommon = copy is not null && offset < copy.End.EndOffset && (copy.HeaderAt(offset) is { } own
            ? bytes.AsSpan().StartsWith(own)
            : batch.MaxTimestamp <= copy.ChangedAt.Milliseconds);
        _hasCommonBatch |= isCommon;
        if (isCommon)
            return;

        // The first decision of a new cluster sets all features, and adds the users of the settings.
        var isOfActivation = loaded.Records.Take(FeaturesImage.OfNewCluster.Levels.Count)
            .Count(record => record is FeatureLevelRecord) == FeaturesImage.OfNewCluster.Levels.Count;
        foreach (var record in loaded.Records)
        {
            if (record is BrokerRegistrationChangeRecord { Fenced: < 0 } unfenced)
                _served.Add(unfenced.BrokerId);
            _hasChanges |= !IsAutomatic(record, isOfActivation);
        }
    }
}
