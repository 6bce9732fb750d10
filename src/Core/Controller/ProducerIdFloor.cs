using Millrace.Core.Model;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller;

/// <summary>
/// Where producer ids continue after a start. The stored counter may come from a backup, which no node can tell, and a
/// batch of a reused id would be acknowledged as a duplicate and not stored. So the ids follow the wall clock.
/// </summary>
internal static class ProducerIdFloor
{
    /// <summary>One block a millisecond, which keeps the ids exact as JSON numbers until the year 2255.</summary>
    private const long IdsPerMs = 1000;

    private const long SkipPeriodMs = 1_000_000;

    /// <summary>The record that moves the counter to the floor; null if it is there.</summary>
    public static ProducerIdsRecord? Record(long storedNext, Instant now) =>
        Of(storedNext, now) is var next && next > storedNext ? new() { BrokerId = -1, NextProducerId = next } : null;

    /// <summary>A clock that is behind the counter still makes two starts from one backup skip different ranges.
    /// </summary>
    public static long Of(long storedNext, Instant now)
    {
        var byClock = now.Milliseconds * IdsPerMs;
        return byClock >= storedNext ? byClock : storedNext + (byClock % (SkipPeriodMs * IdsPerMs));
    }
}
