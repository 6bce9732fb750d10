using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Groups;

/// <summary>The result of one internal step of a request. Never sent on the wire.</summary>
internal sealed class GroupOutcome(ErrorCode error) : IMessage
{
    public ErrorCode ErrorCode { get; set; } = error;

    public void Read(ref WireReader reader, short version) => throw new NotSupportedException();

    public void Write(WireWriter writer, short version) => throw new NotSupportedException();
}
