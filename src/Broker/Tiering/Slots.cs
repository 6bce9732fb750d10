namespace Millrace.Broker.Tiering;

/// <summary>Limits how many operations run at once. Unlike a semaphore, it resumes its waiters on their loop.</summary>
internal sealed class Slots(int count, ILoop loop) : IDisposable
{
    private readonly Queue<TaskCompletionSource<IDisposable>> _waiting = [];
    private int _free = count;

    public bool HasFree => _free > 0;

    /// <summary>Waits for a slot, in order of arrival. Disposing the result releases it.</summary>
    public Task<IDisposable> TakeAsync()
    {
        var taken = new TaskCompletionSource<IDisposable>();
        if (--_free >= 0)
            taken.SetResult(this);
        else
            _waiting.Enqueue(taken);
        return taken.Task;
    }

    void IDisposable.Dispose()
    {
        _free++;
        if (_waiting.TryDequeue(out var next))
            loop.Post(() => next.SetResult(this));
    }
}
