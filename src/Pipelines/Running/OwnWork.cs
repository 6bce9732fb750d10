namespace Millrace.Pipelines.Running;

/// <summary>
/// Shows whether a session is computing, as opposed to awaiting something. The runtime reports each thread that enters
/// or leaves the session's tasks, so no step has to announce its work. Thread-safe.
/// </summary>
internal sealed class OwnWork
{
    private static readonly AsyncLocal<OwnWork?> Current = new(Switch);

    private int _threads;

    public bool IsRunning => Volatile.Read(ref _threads) > 0;

    public async Task RunAsync(Func<CancellationToken, Task> session, CancellationToken cancellation)
    {
        Current.Value = this;
        await session(cancellation);
    }

    private static void Switch(AsyncLocalValueChangedArgs<OwnWork?> change)
    {
        // A thread that the session has started, such as a producer's, belongs to it also while it waits.
        if (!Thread.CurrentThread.IsThreadPoolThread)
            return;
        if (change.PreviousValue is { } left)
            Interlocked.Decrement(ref left._threads);
        if (change.CurrentValue is { } entered)
            Interlocked.Increment(ref entered._threads);
    }
}
