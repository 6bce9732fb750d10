using Millrace.Core.Model;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>A range of committed records whose checksums are valid, and its digest.</summary>
internal readonly record struct ScrubbedRange(Offset From, Offset End, long Digest);

/// <summary>Compares the replicas of one data directory with those on other nodes. Used on its cleaner loop.</summary>
internal interface IReplicaComparison
{
    /// <summary>Compares a range, and repairs or reports a difference.</summary>
    /// <param name="done">Gets whether this replica differs and no other one agrees with it.</param>
    void Compare(Partition replica, ScrubbedRange range, Action<bool> done);

    /// <summary>Closes the connections, and resolves the differences that the whole pass has not found again.</summary>
    void EndPass();
}
