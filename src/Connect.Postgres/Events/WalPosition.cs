using System.Globalization;

namespace Millrace.Connect.Postgres.Events;

/// <summary>PostgreSQL's own fields of an event's source block.</summary>
internal record struct WalPosition
{
    /// <summary>The change's own position, which other changes may share.</summary>
    public ulong Lsn { get; set; }

    /// <summary>End of the previous transaction; 0 before the first.</summary>
    public ulong LastCommitLsn { get; set; }

    public uint TransactionId { get; set; }

    /// <summary>The slot's catalog_xmin; 0 unless xmin.fetch.interval.ms is set.</summary>
    public uint Xmin { get; set; }

    public string? Origin { get; set; }

    public ulong OriginLsn { get; set; }

    /// <summary>The ID in transaction metadata. As in Debezium, it differs between a transaction's events.</summary>
    public readonly string MetadataId => string.Create(CultureInfo.InvariantCulture, $"{TransactionId}:{Lsn}");
}
