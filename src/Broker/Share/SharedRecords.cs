using Millrace.Core.Share;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Share;

/// <summary>A member's fetch result for one partition: whole batches, and the records acquired in them.</summary>
internal readonly record struct SharedRecords(
    ErrorCode Error, RecordData Records, IReadOnlyList<AcquiredRecords> Acquired)
{
    public static SharedRecords Nothing => Failed(ErrorCode.None);

    public long Count => Acquired.Sum(records => records.Count);

    public static SharedRecords Failed(ErrorCode error) => new(error, RecordData.Empty, []);
}
