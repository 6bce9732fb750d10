namespace Millrace.Connect.Cdc.Model;

/// <summary>What an <see cref="ISourceDatabase"/> can offer to the comparisons that no user has requested.</summary>
internal interface IGuestDatabase
{
    /// <summary>From now on, reads and queries lock no row, and give up rather than wait for a lock or run for long.
    /// </summary>
    void LimitReads();

    /// <summary>The time since the server's start; null if it is not known.</summary>
    Task<TimeSpan?> UptimeAsync(CancellationToken cancellation);
}
