using Millrace.Core.Controller;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>
/// The metadata read so far: the records for the controller, and the quorum state from the control records. A corrupt
/// batch is rejected as a whole.
/// </summary>
internal sealed class LoadedMetadata
{
    private const int MaxDecompressedBytes = 1 << 28;

    public List<IMessage> Records { get; private set; } = [];

    /// <summary>0 if the voters are configured statically; 1 if they are stored in the log (KIP-853).</summary>
    public short KRaftVersion { get; private set; }

    public VotersRecord? Voters { get; private set; }

    public long LastTimestamp { get; set; }

    /// <summary>Whether a snapshot footer was read.</summary>
    public bool IsWhole { get; private set; }

    /// <summary>Returns the records and forgets them, because they take several times the memory of their image.
    /// </summary>
    public List<IMessage> TakeRecords()
    {
        (var records, Records) = (Records, []);
        return records;
    }

    /// <summary>Adds a batch. Returns false if its checksum or its records are invalid.</summary>
    /// <exception cref="UnknownRecordException">A newer version wrote the batch.</exception>
    public bool TryAdd(RecordBatch batch)
    {
        if (!batch.IsCrcValid || Codec.TryDecompress(
            batch.Compression, batch.RecordBytes, MaxDecompressedBytes, out var content) != DecompressResult.Ok)
            return false;
        using (content)
        {
            var records = batch.Records(content!.Span);
            while (records.MoveNext())
            {
                if (!records.Current.HasValue)
                    return false;
                var value = records.Current.Value.ToArray();
                if (batch.IsControl)
                    AddControl(ControlRecord.TypeOf(records.Current.Key), value);
                else
                    Records.Add(MetadataRecord.Read(value));
            }

            LastTimestamp = Math.Max(LastTimestamp, batch.MaxTimestamp);
            return records.Error is null;
        }
    }

    private void AddControl(ControlRecordType type, byte[] value)
    {
        switch (type)
        {
            case ControlRecordType.SnapshotFooter:
                IsWhole = true;
                break;
            case ControlRecordType.KRaftVersion:
                KRaftVersion = ControlRecord.Read<KRaftVersionRecord>(value).KRaftVersion;
                break;
            case ControlRecordType.KRaftVoters:
                Voters = ControlRecord.Read<VotersRecord>(value);
                break;
            case ControlRecordType.LeaderChange or ControlRecordType.SnapshotHeader:
                break;
            default:
                throw new UnknownRecordException((uint)type, 0);
        }
    }
}
