using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Protocol.Records;
using Millrace.Streams.Workers;

namespace Millrace.Streams.Inputs;

/// <summary>
/// Decodes the large fetches of one input on a view's other threads, a few pieces ahead of its own thread. That takes
/// the pieces in their order, so the operators get the same rows in the same order. Thread-safe, because a fetch
/// arrives while the previous one is taken.
/// </summary>
/// <param name="newJob">Creates a job with a decoder of its own.</param>
internal sealed class DecodeAhead(WorkerThreads workers, Parallelism parallelism, Func<DecodeJob> newJob)
{
    private readonly Lock _lock = new();
    private readonly Queue<FetchedData> _waiting = [];
    private readonly Queue<DecodeJob> _started = [];
    private readonly Stack<DecodeJob> _free = [];

    /// <summary>Starts on a fetch that has just arrived, and returns it in pieces.</summary>
    public Fetched Prepare(Fetched fetched)
    {
        var bytes = fetched.Data.Sum(data => data.Batches.Length);
        lock (_lock)
        {
            if (bytes < parallelism.MinFetchBytes)
            {
                foreach (var job in _free)
                    job.Trim();
                return fetched;
            }

            // An input takes the partitions in the order of their ends.
            var partitions = fetched.Data.ToLookup(data => data.Partition);
            List<FetchedData> pieces = [.. fetched.Ends.Keys.SelectMany(index => partitions[index]).SelectMany(Cut)];
            pieces.ForEach(_waiting.Enqueue);
            StartJobs();
            return fetched with { Data = pieces, IsDecodedAhead = true };
        }
    }

    /// <summary>Passes the next piece to the input, and returns the offset after it.</summary>
    public long Walk(FetchedData piece, Input input)
    {
        DecodeJob job;
        lock (_lock)
        {
            job = _started.Dequeue();
            StartJobs();
        }
        Invariant.That(ReferenceEquals(job.Data, piece));
        var isWithdrawn = workers.TryWithdraw(job);
        if (!isWithdrawn)
            workers.Finish(job);
        var next = isWithdrawn || job.HasGivenUp ? piece.Walk(input) : job.Replay(input);
        job.Data = null!;
        lock (_lock)
            _free.Push(job);
        return next;
    }

    private void StartJobs()
    {
        while (_started.Count < 2 * parallelism.Threads && _waiting.TryDequeue(out var piece))
        {
            var job = _free.TryPop(out var free) ? free : newJob();
            job.Data = piece;
            _started.Enqueue(job);
            workers.Start(job, isUrgent: false);
        }
    }

    /// <summary>Cuts between record batches. Which of them are aborted shows only in a walk from the first.</summary>
    private List<FetchedData> Cut(FetchedData data)
    {
        var pieces = new List<FetchedData>();
        var rest = data;
        var batches = RecordBatch.Enumerate(data.Batches.Span);
        while (data.Aborted.Count == 0 && batches.MoveNext())
        {
            var length = rest.Batches.Length - batches.Rest.Length;
            var next = batches.Current.LastOffset + 1;
            var isInRange = next > rest.Range.Next && next < (rest.Range.End ?? long.MaxValue);
            if (length < parallelism.PieceBytes || batches.Rest.IsEmpty || !isInRange)
                continue;
            pieces.Add(rest with { Batches = rest.Batches[..length] });
            rest = rest with { Batches = rest.Batches[length..], Range = rest.Range with { Next = next } };
        }
        pieces.Add(rest);
        return pieces;
    }
}
