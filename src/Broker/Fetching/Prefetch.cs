using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>
/// Reads a Fetch's data into the page cache on a reader loop, so that a lagging consumer does not block the other
/// clients of its loop. While the response is sent, the same amount is read ahead for the next Fetch. Owned by the
/// connection's loop and handed to the reader loop.
/// 1. The fetch resumes once, on its own loop; or never, if the client disconnects.
/// 2. Prefetching does not affect the result: the fetch reads the log itself afterwards.
/// </summary>
internal sealed class Prefetch : IAbandonable, IRecyclable
{
    /// <summary>
    /// The reader thread's own queue, because read-ahead continues after the request may be recycled.
    /// </summary>
    [ThreadStatic]
    private static Queue<LogSlice>? s_slices;

    private readonly Action _read;
    private readonly Action _resume;
    private List<(Partition Replica, Offset From, int Bytes)> _wanted = [];
    private volatile Fetch? _fetch;
    private ILoop? _loop;
    private int _bytesLeft;

    public Prefetch() => (_read, _resume) = (Read, () => _fetch?.Serve());

    /// <summary>Returns the prefetch for a resolved session; null if all data is cached. Call under its lock.</summary>
    public static Prefetch? For(FetchSession session, PendingRequest pending, int maxBytes)
    {
        Prefetch? prefetch = null;
        foreach (var partition in session.Partitions)
        {
            var from = new Offset(partition.Wanted.FetchOffset);
            var bytes = Math.Min(partition.Wanted.PartitionMaxBytes, maxBytes);
            if (partition.Replica is not { IsOpen: true } replica || from >= replica.HighWatermark
                || replica.IsCached(from, bytes))
                continue;
            prefetch ??= pending.Use<Prefetch>();
            prefetch._wanted.Add((replica, from, Math.Max(bytes, 0)));
            prefetch._bytesLeft = maxBytes;
        }

        return prefetch;
    }

    public void Start(Fetch fetch, PendingRequest pending, ILoop reader)
    {
        (_fetch, _loop, pending.Waiter) = (fetch, pending.Loop, this);
        reader.Post(_read);
    }

    public void Abandon() => _fetch = null;

    public void Clear() => (_wanted, _fetch, _loop) = (RecycledList.EmptiedValues(_wanted), null, null);

    public void Recycle()
    {
        Clear();
        Recycled<Prefetch>.Give(this);
    }

    private void Read()
    {
        var slices = s_slices ??= new();
        try
        {
            foreach (var (replica, from, bytes) in _wanted)
            {
                var slice = replica.Read(from, bytes, replica.Log.LogEndOffset, atLeastOneBatch: true);
                slice.Prefetch();
                slices.Enqueue(slice);
                if (_fetch is null || (_bytesLeft -= slice.Length) <= 0)
                    break;
            }
        }
        finally
        {
            _loop!.Post(_resume);
        }

        while (slices.TryDequeue(out var slice))
            slice.PrefetchNext();
    }
}
