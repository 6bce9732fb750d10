using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Tables;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Simulation.Stores;

/// <summary>One process's requests to the partition. Each takes time, and it or its response may be lost.</summary>
internal sealed class SimTableLog(StoreWorld world, SimProcess process) : ITableLog
{
    private const int IdleFetchMs = 100;

    public string Topic => "table";

    private SimPartition Partition => world.Partition;

    public Task<TableEnd?> EndAsync(CancellationToken cancellation) => CallAsync<TableEnd?>(
        () => new(new Uuid(1, 1), 1, world.Bug == StoreBug.EndIsStale ? Partition.Stable / 2 : Partition.Stable));

    public async Task<TableChunk> FetchAsync(OffsetRange range, CancellationToken cancellation)
    {
        if (range.Next >= Partition.Stable)
            await process.Delay(IdleFetchMs);
        return await CallAsync(() =>
        {
            var limit = Math.Min(range.End ?? long.MaxValue, range.Next + world.Random.Next(1, 200));
            var end = Math.Max(range.Next, Math.Min(limit, Partition.Stable));
            return new TableChunk(Partition.Read(range.Next, end, world.Bug == StoreBug.AbortedRecordsAreRead), end);
        });
    }

    public async Task<long> AppendAsync(IReadOnlyList<PlainRecord> records, CancellationToken cancellation)
    {
        var offset = await CallAsync(() => Partition.Append(records, null));
        return world.Bug == StoreBug.ProbeIsNotAwaited && records[0].Key is [(byte)'P', ..] ? 0 : offset;
    }

    public async Task<ITableWriter> OpenAsync(ProducerOptions options, CancellationToken cancellation) =>
        new Writer(this, world, await CallAsync(Partition.Fence));

    public void Dispose()
    {
    }

    private static ClusterException Lost() => ClusterException.Of(ErrorCode.RequestTimedOut, "table");

    private Task<T> CallAsync<T>(Func<T> request)
    {
        var response = new TaskCompletionSource<T>();
        world.After(world.Random.Next(1, 15), null, () =>
        {
            try
            {
                var result = world.Chance(world.FailureRate) ? throw Lost() : request();
                Respond(world.Chance(world.FailureRate) ? throw Lost() : () => response.SetResult(result));
            }
            catch (ClusterException failure)
            {
                Respond(() => response.SetException(failure));
            }
        });
        return response.Task;

        void Respond(Action complete) => world.After(world.Random.Next(1, 15), process, complete);
    }

    private sealed class Writer(SimTableLog log, StoreWorld world, int epoch) : ITableWriter
    {
        private readonly long _openedAt = world.Partition.End;

        public Task<OffsetRange?> AppendAsync(IReadOnlyList<PlainRecord> records, CancellationToken cancellation) =>
            log.CallAsync<OffsetRange?>(() =>
            {
                var first = world.Partition.Append(records, epoch);
                return new(world.Bug == StoreBug.GapIsNotRead ? _openedAt : first, first + records.Count);
            });

        public Task CommitAsync(CancellationToken cancellation) => FinishAsync(commits: true);

        public async ValueTask DisposeAsync()
        {
            try
            {
                await FinishAsync(commits: false);
            }
            catch (ClusterException)
            {
                // The next writer ends the transaction.
            }
        }

        private Task<bool> FinishAsync(bool commits) => log.CallAsync(() =>
        {
            world.Partition.Finish(epoch, commits);
            return commits;
        });
    }
}
