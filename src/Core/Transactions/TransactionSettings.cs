namespace Millrace.Core.Transactions;

/// <summary>The transaction coordinator's settings, with Kafka's names and defaults.</summary>
internal sealed record TransactionSettings
{
    /// <summary>transaction.max.timeout.ms: the longest transaction timeout that a producer may request.</summary>
    public int MaxTimeoutMs { get; init; } = 900_000;

    /// <summary>transactional.id.expiration.ms: how long an unused transactional id is kept.</summary>
    public long IdExpirationMs { get; init; } = 604_800_000;

    /// <summary>transaction.coordinator.max.ids, which Kafka does not have.</summary>
    public int MaxIds { get; init; } = 100_000;

    /// <summary>transaction.remove.expired.transaction.cleanup.interval.ms</summary>
    public long ExpirationCheckIntervalMs { get; init; } = 3_600_000;

    /// <summary>
    /// The record limit of one <see cref="TransactionCoordinator.Expire"/> call; the next call continues.
    /// </summary>
    public int MaxExpiredRecords { get; init; } = 1_000;

    /// <summary>
    /// The limit on key and value bytes of one <see cref="TransactionCoordinator.Expire"/> call; the last record may
    /// exceed it.
    /// </summary>
    public int MaxExpiredBytes { get; init; } = 500_000;
}
