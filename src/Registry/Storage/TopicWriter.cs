using System.Security.Cryptography;
using Millrace.Client;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Records;
using Millrace.Registry.Model;
using Millrace.Schemas.Lookup;

namespace Millrace.Registry.Storage;

/// <summary>
/// Writes a change as a compare-and-swap on the topic, so that any number of registries share it without a leader.
/// 1. A change is one Kafka transaction, decided on the state of the committed records.
/// 2. It is committed only if no record was committed between that state and its own first offset.
/// 3. All registries have one transactional id, so a writer ends the open transaction of a crashed one at once.
/// 4. A change is acknowledged once it has been read back, so every registry that catches up afterwards has it.
/// </summary>
internal sealed class TopicWriter(RequestRouter router, TopicReader reader, RegistryOptions options) : IDisposable
{
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromSeconds(20);

    private readonly SemaphoreSlim _turn = new(1);
    private readonly TopicSetup _setup = new(router, options);
    private TransactionalProducer? _producer;
    private int _generation;
    private (long First, long End) _appended;

    /// <summary>Runs between the decision and the write; tests put a competing write there.</summary>
    internal Func<Task>? BeforeWrite { get; set; }

    /// <param name="decide">Adds the records of the change and returns its result. It may run several times.</param>
    /// <param name="cancellation">Ends the attempts; the change may then have happened or not.</param>
    public async Task<T> WriteAsync<T>(Func<RegistryState, List<TopicRecord>, T> decide, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            for (var attempt = 1; ; attempt++)
            {
                try
                {
                    if (await AttemptAsync(decide, cancellation) is (true, var result))
                        return result;
                }
                catch (ClusterException failure) when (failure.IsRetriable || IsFenced(failure))
                {
                    // A random pause lets one of several competing registries finish.
                    var longest = new ExponentialBackoff(FirstMs: 20, MaxMs: 1280).DelayMs(attempt);
                    await Task.Delay(RandomNumberGenerator.GetInt32((int)longest), cancellation);
                }
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => Interlocked.Exchange(ref _producer, null)?.Dispose();

    private static bool IsFenced(ClusterException failure) => failure.Code is ErrorCode.ProducerFenced
        or ErrorCode.InvalidProducerEpoch or ErrorCode.InvalidTxnState or ErrorCode.InvalidProducerIdMapping
        or ErrorCode.UnknownProducerId or ErrorCode.OutOfOrderSequence or ErrorCode.TransactionAbortable;

    /// <summary>The producer's calls block, so they get a thread outside the pool.</summary>
    private static Task BlockingAsync(Action call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<(bool IsDone, T Result)> AttemptAsync<T>(
        Func<RegistryState, List<TopicRecord>, T> decide, CancellationToken cancellation)
    {
        await reader.CatchUpAsync(cancellation);
        var records = new List<TopicRecord>();
        var (result, basis) = reader.Read(state => (decide(state, records), reader.Changes));
        if (records.Count == 0)
            return (true, result);
        if (_producer is not { } producer || _generation != reader.Generation || !reader.HasTopic)
        {
            await OpenAsync(cancellation);
            return (false, result);
        }

        var isCommitted = false;
        try
        {
            await (BeforeWrite?.Invoke() ?? Task.CompletedTask);
            await BlockingAsync(() => Append(producer, records, cancellation));
            await reader.ReadToAsync(_appended.First, cancellation);
            if (_appended.First < 0 || reader.Changes != basis)
                throw ClusterException.Of(ErrorCode.ProducerFenced, options.Topic);
            isCommitted = await CommitAsync(producer, cancellation);
            return (isCommitted, result);
        }
        catch (ClusterException large) when (large.Code is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge)
        {
            throw new RegistryException(42209, $"The schema is too large. Raise max.message.bytes of {options.Topic}");
        }
        finally
        {
            if (!isCommitted && _producer == producer)
            {
                await BlockingAsync(producer.Abort);
                Dispose();
            }
        }
    }

    /// <summary>Returns whether the transaction was committed. After a failure only the topic can say.</summary>
    private async Task<bool> CommitAsync(TransactionalProducer producer, CancellationToken cancellation)
    {
        var (first, end) = _appended;
        reader.Watch(first);
        try
        {
            await BlockingAsync(() => producer.Commit(cancellation));
        }
        catch (ClusterException)
        {
            // A new producer ends the transaction. If none can open, the transaction's timeout does.
            await OpenAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await reader.ReadToAsync(end, cancellation);
        return reader.HasSeenWatched;
    }

    private void Append(TransactionalProducer producer, List<TopicRecord> records, CancellationToken cancellation)
    {
        _appended = (long.MaxValue, 0);
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var (key, value) in records)
        {
            var record = new Record
            {
                Timestamp = now,
                HasKey = true,
                Key = key,
                HasValue = value is not null,
                Value = value,
            };
            producer.Produce(options.Topic, record, 0, cancellation);
        }

        producer.Flush(cancellation);
    }

    private async Task OpenAsync(CancellationToken cancellation)
    {
        Dispose();
        if (!reader.HasTopic)
            await _setup.CreateAsync(cancellation);
        await _setup.CheckAsync(cancellation);
        var settings = new ProducerOptions($"millrace-registry-{options.Topic}", TransactionTimeout)
        {
            Appended = (_, offset, count) =>
                _appended = (Math.Min(_appended.First, offset), Math.Max(_appended.End, offset + count)),
        };
        var producer = _producer = new TransactionalProducer(router, settings, options.Log);
        _generation = reader.Generation;
        try
        {
            await BlockingAsync(() => producer.Open(cancellation));
        }
        catch
        {
            Dispose();
            throw;
        }
    }
}
