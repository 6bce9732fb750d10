using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Protocol;

namespace Millrace.Client.Tables;

/// <summary>
/// Changes a table by compare-and-swap, so that any number of processes share it without a leader. Thread-safe.
/// 1. A change is one Kafka transaction, decided on the state of the committed records.
/// 2. It is committed only if no record was committed between that state and its own first offset.
/// 3. All writers have one transactional id, so each ends the open transaction of a crashed one at once.
/// 4. A change is acknowledged once it has been read back, so every table that catches up afterwards has it.
/// 5. A change that may be committed is never decided again.
/// </summary>
public sealed class TableChanges(CompactedTable table, ProducerOptions options) : IAsyncDisposable
{
    private static readonly ExponentialBackoff Pauses = new(FirstMs: 20, MaxMs: 1280);

    private readonly SemaphoreSlim _turn = new(1);
    private ITableWriter? _writer;
    private int _generation;
    private volatile bool _isDisposed;

    /// <summary>Runs before a writer is opened, to create or check the topic.</summary>
    public Func<CancellationToken, Task> Prepare { get; init; } = _ => Task.CompletedTask;

    /// <summary>For how long a change is tried again after conflicts and retriable errors.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.MaxValue;

    /// <summary>
    /// Whether a decision has effects outside the table. Each change then fences the other writers before it decides,
    /// and cannot be cancelled once it has decided.
    /// </summary>
    public bool HasEffects { get; init; }

    /// <summary>Chooses the pauses, which let one of several competing writers finish.</summary>
    public Random Random { get; init; } = Random.Shared;

    /// <param name="decide">Reads the state and returns the change's records. It may run several times.</param>
    /// <param name="cancellation">Ends the attempts; the change may then have happened or not.</param>
    public async Task ChangeAsync(Func<Task<IReadOnlyList<PlainRecord>>> decide, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            var attempts = new Attempts(this, table.Time);
            while (await AttemptAsync(decide, attempts, cancellation) is { } conflict)
                await attempts.PauseAsync(conflict, cancellation);
        }
        finally
        {
            if (HasEffects || _isDisposed)
                await CloseAsync();
            _turn.Release();
        }
    }

    /// <summary>A change that is under way closes the writer itself, because only one thread may call it.</summary>
    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        if (!await _turn.WaitAsync(TimeSpan.Zero))
            return;
        try
        {
            await CloseAsync();
        }
        finally
        {
            _turn.Release();
        }
    }

    private static bool IsFenced(ClusterException failure) => failure.Code is ErrorCode.ProducerFenced
        or ErrorCode.InvalidProducerEpoch or ErrorCode.InvalidTxnState or ErrorCode.InvalidProducerIdMapping
        or ErrorCode.UnknownProducerId or ErrorCode.OutOfOrderSequence or ErrorCode.TransactionAbortable;

    private ClusterException Conflict() =>
        ClusterException.Of(ErrorCode.ProducerFenced, table.Log.Topic, "other writers keep changing it; try again");

    private ValueTask CloseAsync() => Interlocked.Exchange(ref _writer, null)?.DisposeAsync() ?? default;

    /// <summary>Returns null if the change is done, and otherwise why it has certainly not happened.</summary>
    private async Task<ClusterException?> AttemptAsync(
        Func<Task<IReadOnlyList<PlainRecord>>> decide, Attempts attempts, CancellationToken cancellation)
    {
        var mayRetry = true;
        var isDone = false;
        try
        {
            var writer = await CatchUpAsync(cancellation);
            var basis = table.Version;
            mayRetry = false; // The errors of a decision are the caller's.
            var records = await decide();
            mayRetry = true;
            isDone = records.Count == 0;
            if (isDone)
                return null;
            var finishing = HasEffects ? CancellationToken.None : cancellation;
            if (await writer.AppendAsync(records, finishing) is not { } appended)
                return Conflict();
            await table.ReadToAsync(appended.Next, finishing);
            if (table.Version != basis)
                return Conflict();
            mayRetry = false;
            isDone = await CommitAsync(writer, appended, attempts, finishing);
            return isDone ? null : Conflict();
        }
        catch (ClusterException failure) when (IsFenced(failure) || (mayRetry && failure.IsRetriable))
        {
            return failure;
        }
        finally
        {
            if (!isDone)
                await CloseAsync();
        }
    }

    /// <summary>Catches up after the writer is open, which ends a transaction that would hide later records.</summary>
    private async Task<ITableWriter> CatchUpAsync(CancellationToken cancellation)
    {
        await table.CatchUpAsync(cancellation);
        if (_writer is { } open && table.HasTopic && _generation == table.Generation)
            return open;
        await Prepare(cancellation);
        var writer = await OpenAsync(cancellation);
        await table.CatchUpAsync(cancellation);
        _generation = table.Generation;
        return table.HasTopic ? writer : throw ClusterException.Of(ErrorCode.UnknownTopicOrPartition, table.Log.Topic);
    }

    private async Task<ITableWriter> OpenAsync(CancellationToken cancellation)
    {
        await CloseAsync();
        return _writer = await table.Log.OpenAsync(options, cancellation);
    }

    /// <summary>Returns whether the transaction was committed. After a failure only the topic can say.</summary>
    private async Task<bool> CommitAsync(
        ITableWriter writer, OffsetRange appended, Attempts attempts, CancellationToken cancellation)
    {
        var generation = table.Generation;
        table.Watch(appended.Next);
        var isEnded = true;
        try
        {
            await writer.CommitAsync(cancellation);
        }
        catch (ClusterException)
        {
            isEnded = false;
        }

        // Compaction may remove the records before they are read back, so an acknowledgement counts too.
        var isAcknowledged = isEnded;
        while (true)
        {
            try
            {
                if (!isEnded)
                    await EndAsync(cancellation);
                isEnded = true;
                await table.ReadToAsync(appended.End!.Value, cancellation);
                return table.HasSeenWatched || (isAcknowledged && generation == table.Generation);
            }
            catch (ClusterException failure) when (failure.IsRetriable)
            {
                await attempts.PauseAsync(failure, cancellation);
            }
        }
    }

    /// <summary>A new writer ends the open transaction. If none can open, the transaction's timeout does.</summary>
    private async Task EndAsync(CancellationToken cancellation)
    {
        try
        {
            await OpenAsync(cancellation);
        }
        catch (ClusterException)
        {
            // The caller waits for the end in the topic.
        }
    }

    /// <summary>The retries of one change.</summary>
    private sealed class Attempts(TableChanges changes, TimeProvider time)
    {
        private readonly long _began = time.GetTimestamp();
        private int _count;

        /// <exception cref="ClusterException">The failure, once the timeout has passed.</exception>
        public Task PauseAsync(ClusterException failure, CancellationToken cancellation)
        {
            if (time.GetElapsedTime(_began) >= changes.Timeout)
                throw failure;
#pragma warning disable CA5394 // Jitter needs no secrecy, and the simulator gives it a seed.
            var pause = TimeSpan.FromMilliseconds(changes.Random.NextInt64(Pauses.DelayMs(++_count)));
#pragma warning restore CA5394
            return Task.Delay(pause, time, cancellation);
        }
    }
}
