using System.Runtime.InteropServices;

namespace Millrace.Broker.Io.Linux;

/// <summary>
/// A semaphore that wakes a thread with one call and no lock held. With .NET's own, a thread woken on the waker's
/// processor finds the waker's locks taken, which costs three context switches. Only Linux has such a one.
/// </summary>
internal sealed partial class PosixSemaphore
{
    /// <summary>A <c>sem_t</c>. It holds no resources, so it needs no disposal.</summary>
    private readonly long[] _state = GC.AllocateArray<long>(16, pinned: true);

    private readonly SemaphoreSlim? _portable = OperatingSystem.IsLinux() ? null : new(0);

    public PosixSemaphore()
    {
        if (_portable is null)
            _ = sem_init(_state, 0, 0);
    }

    public void Release() => _ = _portable?.Release() ?? sem_post(_state);

    public void Wait()
    {
        if (_portable is not null)
        {
            _portable.Wait();
            return;
        }

        while (sem_wait(_state) != 0)
        {
            // Interrupted by a signal: retry.
        }
    }

    [LibraryImport("libc")]
    private static partial int sem_init(Span<long> semaphore, int isShared, uint count);

    [LibraryImport("libc")]
    private static partial int sem_post(Span<long> semaphore);

    [LibraryImport("libc")]
    private static partial int sem_wait(Span<long> semaphore);
}
