using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Share;

/// <summary>
/// The result of an operation on one share partition. Never sent on the wire: real requests cover many partitions,
/// which may map to several coordinators.
/// </summary>
internal sealed class ShareStateReply(ErrorCode error) : IMessage
{
    public ErrorCode ErrorCode { get; set; } = error;

    /// <summary>The stored state at the time of the read; null on error.</summary>
    public ShareState? State { get; init; }

    public void Read(ref WireReader reader, short version) => throw new NotSupportedException();

    public void Write(WireWriter writer, short version) => throw new NotSupportedException();
}
