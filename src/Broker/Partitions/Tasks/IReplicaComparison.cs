using Millrace.Core.Model;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>A range of committed records whose checksums are valid, and its digest.</summary>
internal readonly record struct ScrubbedRange(Offset From, Offset End, long Digest);

/// <summary>The result of comparing a range with the other replicas.</summary>
internal enum Agreement
{
    /// <summary>No other replica has responded.</summary>
    Unknown,

    /// <summary>Another replica has the same records, or those that responded have compacted or deleted them.</summary>
    Equal,

    Differs,
}

/// <summary>Compares the replicas of one data directory with those on other nodes. Used on its cleaner loop.</summary>
internal interface IReplicaComparison
{
    /// <summary>Compares a range, and repairs or reports a difference.</summary>
    void Compare(Partition replica, ScrubbedRange range, Action<Agreement> done);

    /// <summary>Closes the connections, and resolves the differences that the whole pass has not found again.</summary>
    void EndPass();
}
