using Millrace.Connect.Cdc;
using Millrace.Connect.Postgres.Replication;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>Reads tables while the connector streams. Called only by the streaming task, in commit order.</summary>
internal interface IIncrementalSnapshot
{
    /// <summary>Whether the snapshot waits for the stream to reach a position, so every keepalive counts.</summary>
    bool IsWaiting { get; }

    /// <summary>Whether a signal's sender waits for the position that records the signal to be committed.</summary>
    bool HasWaiters { get; }

    /// <summary>Notifies the snapshot of a change that is about to be published.</summary>
    void Changed(TableSchema table, uint relation, RowChange change, uint transactionId);

    /// <summary>
    /// Advances the snapshot between two source transactions, when everything before the position is published. Records
    /// published here become visible together with the returned position.
    /// </summary>
    ValueTask<SourceOffset> ContinueAsync(SourceOffset position, CancellationToken cancellation);

    /// <summary>Responds to the waiting signal senders. Called once the position is on stable storage.</summary>
    void Respond();
}
