namespace Millrace.Core.Share;

/// <summary>How a member acknowledges an acquired record, with Kafka's numbers.</summary>
internal enum AcknowledgeType : sbyte
{
    /// <summary>There is no record with this offset.</summary>
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,

    /// <summary>The member needs more time (KIP-1222).</summary>
    Renew = 4,
}
