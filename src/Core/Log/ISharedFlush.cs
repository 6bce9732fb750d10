namespace Millrace.Core.Log;

/// <summary>One flush for all logs of a disk, in place of one for each.</summary>
internal interface ISharedFlush
{
    /// <summary>Whether the flush is possible, and cheaper than so many separate flushes. Thread-safe.</summary>
    bool IsWorthwhile(int flushes);

    /// <summary>Whether it is also cheaper than two flushes, because little else awaits a write. Thread-safe.</summary>
    bool IsWorthwhileForFew => false;

    /// <summary>
    /// Makes everything durable that was written to the disk before the call, names included. Returns false if it
    /// could not. Called by one thread at a time.
    /// </summary>
    bool TryFlush();
}
