using System.Buffers;
using Millrace.Base;
using Millrace.Broker.Fetching;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Replication;

/// <summary>
/// Repairs one damaged range of a log from the other in-sync replicas, while the partition stays in service. Runs on
/// the maintenance loop, and retries until the range is repaired or gone.
/// 1. A copy of the same size overwrites the range in place.
/// 2. Otherwise, as after compaction or the loss of a file, the replica becomes a follower and fetches everything from
/// there on again. That starts only after another replica has shown an intact copy.
/// 3. If no in-sync replica has a copy, followers may pass the range, and the repair keeps waiting for one.
/// </summary>
/// <param name="refill">Starts the second kind of repair.</param>
internal sealed class RangeRepair(
    ReplicationSetup setup, ILoop loop, Partition replica, DamagedRange damage, Action refill)
{
    private const int MaxBytes = 64 << 20;
    private const int RetriesBeforeGivingUp = 3;
    private static readonly ExponentialBackoff Backoff = new(FirstMs: 500, MaxMs: 60_000);

    private readonly int _truncations = replica.Log.Truncations;
    private readonly ArrayBufferWriter<byte> _copy = new();
    private Queue<int> _sources = [];
    private IPeerChannel? _channel;
    private int _retries;
    private int _possibleCopies; // the sources of this round that have not said that they are damaged too

    private bool IsObsolete =>
        replica.Log.IsOffline || damage.End <= replica.Log.LocalStartOffset || damage.From >= replica.Log.LogEndOffset
        || (replica.Log.Truncations != _truncations
            && replica.Log.Read(damage.From, 0, damage.End, false).Error != ErrorCode.CorruptMessage);

    public void Start()
    {
        if (IsObsolete)
            return;

        // Followers cannot get past uncommitted damage, and another leader will replace those records.
        if (damage.From >= replica.HighWatermark && !replica.IsHighWatermarkStale && replica.Image.Isr.Length > 1)
        {
            refill();
            return;
        }

        _sources = new(replica.Image.Isr.Where(id => id != setup.NodeId));
        _possibleCopies = _sources.Count;
        TryNextSource();
    }

    private void TryNextSource()
    {
        _channel?.Dispose();
        _copy.Clear();
        while (_sources.TryDequeue(out var source))
        {
            if (setup.AddressOf(source) is not { } address)
                continue;
            _channel = setup.Open(loop, address, "repair");
            Fetch(source, Offset.Max(damage.From, replica.Log.LocalStartOffset));
            return;
        }

        // The first rounds give a replica that is only slow or restarting the time to help.
        if (_possibleCopies == 0 && _retries >= RetriesBeforeGivingUp)
            replica.Log.GiveUp(damage);
        loop.Schedule(loop.Steady + Backoff.DelayMs(_retries++), Start);
    }

    private void Fetch(int source, Offset from)
    {
        var wanted = new FetchRequest.FetchPartition
        {
            Partition = replica.Id.Partition,
            FetchOffset = from.Value,
            PartitionMaxBytes = (int)Math.Min(damage.EndPosition - damage.Position, setup.Settings.MaxResponseBytes),
        };
        var request = new FetchRequest
        {
            ReplicaState = new() { ReplicaId = FetchReader.DebuggingReplicaId },
            Topics = [new() { TopicId = replica.TopicId, Partitions = [wanted] }],
        };
        var response = new FetchResponse();
        _channel!.Send(
            ApiKey.Fetch, ReplicationSetup.FetchVersion, request, response, setup.Settings.TimeoutMs, failure =>
            {
                var data = failure is null && response.Responses is [{ Partitions: [var only] }] ? only : null;
                var records = data?.ErrorCode == ErrorCode.None
                    ? PartitionLog.IntactPrefix(data.Records.Bytes.Span, replica.LeaderEpoch)
                    : [];
                if (data?.ErrorCode == ErrorCode.CorruptMessage)
                    _possibleCopies--;
                if (records.IsEmpty)
                    TryNextSource();
                else
                    OnRecords(source, records);
            });
    }

    private void OnRecords(int source, ReadOnlySpan<byte> records)
    {
        var next = damage.From;
        foreach (var batch in RecordBatch.Enumerate(records))
        {
            next = new Offset(batch.LastOffset + 1);
            if (batch.BaseOffset >= damage.End.Value)
                break;
            _copy.Write(batch.Bytes);
        }

        if (next < damage.End && _copy.WrittenCount < MaxBytes)
        {
            Fetch(source, next);
            return;
        }

        _channel!.Dispose();
        if (IsObsolete)
            return;
        if (TryOverwrite())
        {
            setup.Log.Info($"{replica.Id.As("partition")}: offsets {damage.From.As("from")} to "
                + $"{(damage.End + -1).As("to")} were repaired from node {source.As("source")}.");
        }
        else
        {
            refill();
        }
    }

    private bool TryOverwrite()
    {
        try
        {
            return replica.Log.TryRepair(damage, _copy.WrittenSpan);
        }
        catch (IOException)
        {
            return false; // Fetching the rest again also replaces the blocks that cannot be written.
        }
    }
}
