using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks;

/// <summary>
/// Reads a keyed target back, for <c>connector verify</c>. A reader finds a row as the writer does, but it returns the
/// row as the driver has it, and converts no field of a record.
/// </summary>
public interface ISinkReader : IAsyncDisposable
{
    /// <summary>Whether rows leave the target by themselves, so that a missing one is no difference.</summary>
    bool RowsExpire => false;

    /// <summary>What identifies a record's row in the target; null if it has no row.</summary>
    Value KeyOf(SinkRecord record) => record.Key;

    /// <summary>The key as a report shows it; null for the text of <see cref="KeyOf"/>.</summary>
    string? ShownKeyOf(SinkRecord record) => null;

    /// <summary>Whether the target has a row after this record.</summary>
    bool LeavesRow(SinkRecord record) => record.Kind == ChangeKind.Upsert;

    /// <summary>The fields that the target must have after a record that leaves a row.</summary>
    IEnumerable<ExpectedField> FieldsOf(SinkRecord record) => ExpectedField.AllOf(record);

    /// <summary>Returns the target's row for each record, in order; null where it has none. A row has its values by the
    /// names of <see cref="FieldsOf"/>, and may omit nulls.</summary>
    /// <param name="records">The last upsert or delete of at most 500 keys of one topic.</param>
    Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation);

    /// <summary>Counts the target's rows that come from a topic, to find extra ones; null if it cannot.</summary>
    /// <param name="topic">The topic after transforms.</param>
    Task<long?> CountAsync(string topic, CancellationToken cancellation) => Task.FromResult<long?>(null);

    /// <summary>Whether the table of a topic is known to have rows, before any has been read.</summary>
    async Task<bool> HasRowsAsync(string topic, CancellationToken cancellation) =>
        await CountAsync(topic, cancellation) > 0;
}
