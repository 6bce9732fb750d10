namespace Millrace.Shared;

/// <summary>Measures what code allocates while other tests run in the same process.</summary>
internal static class Allocations
{
    private const int MaxAttempts = 5;

    /// <summary>A larger excess is the measured code's, even if a pool hides it from the next call.</summary>
    private const int MaxRuntimeBytes = 104 * 1024;

    /// <summary>
    /// The bytes that one call allocates. A call that exceeds the limit is repeated, because the runtime charges the
    /// growth of its own caches to whichever thread finds them full: 96 KiB for its cache of casts. A garbage
    /// collection also charges each thread for the memory that was set aside for it.
    /// </summary>
    /// <param name="prepare">Runs before each call, and is not measured.</param>
    public static long Of(Action action, long limit, Action? prepare = null)
    {
        for (var attempt = 1; ; attempt++)
        {
            prepare?.Invoke();
            var before = GC.GetAllocatedBytesForCurrentThread();
            action();
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            var mayBeOfRuntime = allocated - limit is > 0 and <= MaxRuntimeBytes;
            if (!mayBeOfRuntime || attempt == MaxAttempts)
                return allocated;
        }
    }
}
