using Millrace.Connect.Postgres.Snapshots;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>What the stream knows about its changes besides their rows. Used only during a turn at its head.</summary>
/// <param name="next">The first transaction whose changes are all going to be streamed.</param>
internal sealed class StreamCursor(uint next)
{
    /// <summary>The transaction of the change that is being published.</summary>
    public uint Transaction { get; set; }

    /// <summary>The OID of its table.</summary>
    public uint Relation { get; set; }

    /// <summary>Replaced when tables are added: the stream may lack what older transactions wrote to them.</summary>
    public PublishedTransactions Published { get; set; } = new(next);
}
