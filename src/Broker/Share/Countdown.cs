namespace Millrace.Broker.Share;

/// <summary>
/// Runs an action once all awaited signals have arrived, from any thread, and <see cref="Start"/> was called.
/// </summary>
internal sealed class Countdown
{
    private Action? _done;
    private int _open = 1;

    public void Await() => Interlocked.Increment(ref _open);

    public void Signal()
    {
        if (Interlocked.Decrement(ref _open) == 0)
            _done!();
    }

    /// <summary>Sets the action. Call after the last <see cref="Await"/>.</summary>
    public void Start(Action done)
    {
        _done = done;
        Signal();
    }
}
