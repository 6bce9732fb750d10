using Millrace.Core.Groups;

namespace Millrace.Broker.Io;

/// <summary>Generates the random suffixes of member ids.</summary>
internal sealed class MemberIds : IMemberIds
{
    public string Next() => Guid.NewGuid().ToString();
}
