using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>The metadata log: of a quorum, or of a single node.</summary>
internal interface IMetadataLog : IDisposable
{
    /// <summary>The epoch in which records are appended.</summary>
    LeaderEpoch LeaderEpoch { get; }

    /// <summary>The offset that the next record gets.</summary>
    Offset EndOffset { get; }

    /// <summary>All records below this offset are on stable storage. Thread-safe.</summary>
    Offset FlushedOffset { get; }

    /// <summary>Whether no record was ever appended. A bootstrap snapshot may still exist.</summary>
    bool IsEmpty { get; }

    /// <summary>Every record, in order. Called once, before the first append.</summary>
    IEnumerable<IMessage> ReadAll();

    /// <summary>
    /// Appends the records as one batch, which is on stable storage when this returns true. Returns false, with nothing
    /// appended, if the disk is full. Urgent records (those that free space or that startup needs) may use reserved
    /// space.
    /// </summary>
    /// <exception cref="IOException">The storage has failed; the controller must make no more decisions.</exception>
    bool TryAppend(IReadOnlyList<IMessage> records, Instant now, bool isUrgent);

    /// <summary>Writes a snapshot if one is due, and deletes the data that it replaces.</summary>
    void SnapshotIfDue(ClusterImage image, Instant now);
}
