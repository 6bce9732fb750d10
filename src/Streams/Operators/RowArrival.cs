namespace Millrace.Streams.Operators;

/// <summary>How a change event brings a row to a stream.</summary>
internal enum ArrivalKind : byte
{
    /// <summary>The record is no such event.</summary>
    None,
    Insert,

    /// <summary>An initial or blocking snapshot has read the row.</summary>
    Read,

    /// <summary>Such a snapshot has read the row as the last of its table.</summary>
    LastRead,

    /// <summary>An incremental snapshot has read the row. No event marks the end of such a snapshot.</summary>
    IncrementalRead,
}

/// <summary>Identifies a stream's row by hashes, none of which is negative.</summary>
/// <param name="Table">The hash of the database's table. A transform can route several tables to one topic.</param>
/// <param name="Row">The hash of the table and the row's values.</param>
internal readonly record struct RowArrival(ArrivalKind Kind, long Table, long Row)
{
    public bool HasKey { get; init; }

    /// <summary>The hash of the table and the record's key, or without a key the same as <see cref="Row"/>.</summary>
    public long Key { get; init; }
}
