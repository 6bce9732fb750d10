using Millrace.Core.Log.Segments;

namespace Millrace.Core.Log.Cleaner;

/// <summary>Takes what a cleaning retains.</summary>
internal interface ICleanedBatches
{
    /// <summary>Takes one batch.</summary>
    void Append(ReadOnlySpan<byte> bytes);

    /// <summary>Takes the index entry of an aborted transaction whose marker is retained.</summary>
    void Keep(AbortedTransaction aborted)
    {
    }
}
