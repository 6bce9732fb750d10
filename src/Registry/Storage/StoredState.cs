using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Client.Tables;
using Millrace.Registry.Model;

namespace Millrace.Registry.Storage;

/// <summary>The state of the topic's committed records. Thread-safe.</summary>
internal sealed class StoredState(RegistryOptions options) : ITableState
{
    private readonly ReaderWriterLockSlim _lock = new();
    private RegistryState _state = new();

    /// <summary>Runs a query, during which the state does not change.</summary>
    public T Read<T>(Func<RegistryState, T> query)
    {
        _lock.EnterReadLock();
        try
        {
            return query(_state);
        }
        finally
        {
            _lock.ExitReadLock();
        }
    }

    public void Apply(IReadOnlyList<ReadRecord> records)
    {
        _lock.EnterWriteLock();
        try
        {
            foreach (var record in records)
            {
                if (RecordReplay.Apply(_state, record) is { } problem)
                {
                    options.Log($"The registry skipped offset {record.Offset.As("offset")} of "
                        + $"{options.Topic.As("topic")}: {problem.As("reason")}");
                }
            }
        }
        finally
        {
            _lock.ExitWriteLock();
        }
    }

    public void Clear()
    {
        _lock.EnterWriteLock();
        _state = new RegistryState();
        _lock.ExitWriteLock();
    }

    public bool MustReload(TableEnd? end, bool isGone)
    {
        if (end?.Partitions > 1)
        {
            throw Errors.Store($"the topic {options.Topic} has {end.Partitions} partitions, so its records "
                + "have no order. Copy them to a compacted topic with one partition");
        }

        if (isGone)
            options.Log($"The topic {options.Topic.As("topic")} was deleted, and the registry's schemas with it.");
        return isGone;
    }
}
