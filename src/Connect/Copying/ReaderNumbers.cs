using System.Collections.Concurrent;

namespace Millrace.Connect.Copying;

/// <summary>Gives each of a view's readers to one caller at a time, the last used one first. Thread-safe.</summary>
internal sealed class ReaderNumbers(int count)
{
    private readonly ConcurrentStack<int> _free = new(Enumerable.Range(0, count).Reverse());

    /// <summary>It holds no handle, and a cancelled read may release it after its view has ended.</summary>
    private SemaphoreSlim Available { get; } = new(count);

    public async Task<Turn> AcquireAsync(CancellationToken cancellation)
    {
        await Available.WaitAsync(cancellation);
        _free.TryPop(out var number);
        return new Turn(this, number);
    }

    public sealed class Turn(ReaderNumbers owner, int number) : IDisposable
    {
        public int Number => number;

        public void Dispose()
        {
            owner._free.Push(number);
            owner.Available.Release();
        }
    }
}
