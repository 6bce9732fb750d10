using Millrace.Client.Consuming;

namespace Millrace.Client.Tables;

/// <summary>What a store makes of its topic's committed records. Its table makes one call at a time.</summary>
public interface ITableState
{
    /// <summary>Applies the next records, which may end inside a transaction.</summary>
    void Apply(IReadOnlyList<ReadRecord> records);

    /// <summary>Forgets all records, because the topic is read again from its start.</summary>
    void Clear();

    /// <summary>The records so far end between transactions.</summary>
    void Complete()
    {
    }

    /// <summary>Returns whether to clear the state and read again from the start; throws to refuse the topic.</summary>
    /// <param name="end">Null if the broker does not know the topic.</param>
    /// <param name="isGone">Whether the topic that was read so far is missing or has another id.</param>
    bool MustReload(TableEnd? end, bool isGone) => isGone && end is not null;
}
