using Millrace.Broker.Requests;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>
/// Has what a Fetch wants from the disk brought into memory by a reader's loop, so that a consumer that is far behind
/// holds up none of the clients that share its own. While that is sent, as much again is read for the next Fetch.
/// </summary>
/// <remarks>
/// <para>Owned by the loop of its connection, lent to the reader's. 1. The fetch goes on once, on its own loop; or
/// never, if the client goes. 2. It decides nothing: the fetch reads for itself afterwards, whatever has changed.
/// </para>
/// </remarks>
internal sealed class Prefetch : IAbandonable, IRecyclable
{
    /// <summary>The reader's own: it goes on with them when the request may be recycled already.</summary>
    [ThreadStatic]
    private static Queue<LogSlice>? s_slices;

    private readonly Action _read;
    private readonly Action _goOn;
    private List<(PartitionLog Log, Offset From, int Bytes)> _wanted = [];
    private volatile Fetch? _fetch;
    private ILoop? _loop;
    private int _bytesLeft;

    public Prefetch() => (_read, _goOn) = (Read, () => _fetch?.Serve());

    /// <summary>Of a session that is resolved, under its lock; null if all that it wants is in memory.</summary>
    public static Prefetch? For(FetchSession session, PendingRequest pending, int mostBytes)
    {
        Prefetch? prefetch = null;
        foreach (var partition in session.Partitions)
        {
            var from = new Offset(partition.Wanted.FetchOffset);
            var bytes = Math.Min(partition.Wanted.PartitionMaxBytes, mostBytes);
            if (partition.Leader is not { } leader || from >= leader.HighWatermark || leader.Log.IsCached(from, bytes))
                continue;
            prefetch ??= pending.Use<Prefetch>();
            prefetch._wanted.Add((leader.Log, from, Math.Max(bytes, 0)));
            prefetch._bytesLeft = mostBytes;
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
            foreach (var (log, from, bytes) in _wanted)
            {
                var slice = log.Read(from, bytes, log.LogEndOffset, atLeastOneBatch: true);
                slice.Prefetch();
                slices.Enqueue(slice);
                if (_fetch is null || (_bytesLeft -= slice.Length) <= 0)
                    break;
            }
        }
        finally
        {
            _loop!.Post(_goOn);
        }

        while (slices.TryDequeue(out var slice))
            slice.PrefetchNext();
    }
}
