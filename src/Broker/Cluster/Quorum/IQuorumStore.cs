namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// The small linearizable key-value store that orders a cluster's metadata: etcd, or a simulation of it.
/// 1. Keys are ASCII and sort by their bytes. A range includes <c>from</c> and excludes <c>to</c>.
/// 2. No method blocks or throws. Each callback of a read or write runs exactly once, within a few seconds, on any
/// thread. Calls are independent: one that hangs does not delay later ones.
/// 3. A write of unknown fate may take effect at any later time, if its conditions still hold then.
/// 4. The store bounds its own history; a watch that needs a discarded revision ends.
/// </summary>
internal interface IQuorumStore : IDisposable
{
    /// <summary>The most bytes that the values of one write may have together; etcd allows 1.5 MiB.</summary>
    const int MaxWriteBytes = 1 << 20;

    /// <summary>Why this node can never use the store, with the remedy; null while it can. Thread-safe.</summary>
    string? Failure { get; }

    /// <summary>Why this node's own member of the store does not serve; null if it does, or if there is none.</summary>
    string? WhyMemberIsDown => null;

    /// <summary>Null unless this node is a controller, and the voters run the store's members.</summary>
    IQuorumMembers? Members => null;

    /// <summary>Reads the first <paramref name="limit"/> entries of a range. The result is null without a quorum.
    /// </summary>
    void Read(string from, string to, int limit, Action<StoreRange?> done);

    /// <summary>Applies all of a write atomically if all its conditions hold, and otherwise none of it.</summary>
    void Write(StoreWrite write, Action<WriteOutcome> done);

    /// <summary>
    /// Reports the puts in a range that follow a revision, in order and without gaps; deletions are left out. The puts
    /// of one write arrive in one call. A watch may fall silent without ending. Disposing it stops it.
    /// </summary>
    IDisposable Watch(
        string from, string to, long afterRevision, Action<IReadOnlyList<StoreEntry>> onPuts, Action onEnd);
}

internal readonly record struct StoreEntry(string Key, byte[] Value);

/// <summary>Entries in the order of their keys, as they were at a revision of the whole store.</summary>
internal sealed record StoreRange(IReadOnlyList<StoreEntry> Entries, long Revision);

/// <summary>A transaction. No key is both put and deleted.</summary>
internal sealed record StoreWrite
{
    /// <summary>The value that each of these keys must have; null means that the key must not exist.</summary>
    public IReadOnlyList<(string Key, byte[]? Value)> Conditions { get; init; } = [];

    public IReadOnlyList<StoreEntry> Puts { get; init; } = [];

    public IReadOnlyList<(string From, string To)> Deletes { get; init; } = [];
}

internal enum WriteOutcome
{
    Applied,

    /// <summary>A condition did not hold, so nothing was changed.</summary>
    Rejected,

    /// <summary>There was an error or no response. The write may have been applied, or may yet be.</summary>
    Unknown,
}
