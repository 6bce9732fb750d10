using Millrace.Client.Consuming;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Journal;

/// <summary>A place between two transactions of a journal.</summary>
/// <param name="Journal">Identifies the journal. A topic that is created again has another.</param>
/// <param name="Offset">The offset at which reading continues.</param>
/// <param name="Source">The same place in the database's log, as the JSON of its position.</param>
internal sealed record JournalPosition(Guid Journal, long Offset, string Source)
{
    /// <summary>Grows each time the capture continues on a database that has gone back in time.</summary>
    public int Era { get; init; }

    /// <summary>
    /// By the capture's clock, in milliseconds since the Unix epoch: all that the database had committed at this
    /// time is before this place. Only an answer of the database advances it. 0 if it is not known.
    /// </summary>
    public long CurrentAtMs { get; init; }
}

/// <param name="FullName">Identifies the table everywhere in a pipeline. It is the table's name in signals.</param>
/// <param name="Schema">Its schema, or its database in a product without schemas.</param>
/// <param name="Topic">The topic of its change events.</param>
internal sealed record JournalTable(string FullName, string Schema, string Name, string Topic);

/// <summary>What a reader gets from a journal. Each transaction ends with a <see cref="CommitEntry"/>.</summary>
internal abstract record JournalEntry;

/// <summary>One record, exactly as a plain connector writes it to its topic.</summary>
/// <param name="Table">Null for a record of no table, such as the end of a transaction.</param>
/// <param name="Record">Its schemas are shared prefixes. Its offset is the same whenever it is read, and is higher
/// than that of each earlier change in the journal. A row of a copy has the offset 0.</param>
internal sealed record ChangeEntry(JournalTable? Table, string Topic, ReadRecord Record) : JournalEntry
{
    /// <summary>Set if the record changes the table's definition.</summary>
    public Migration? Migration { get; init; }

    /// <summary>What the reader's target has made of the record ahead of its turn. Only that target uses it.</summary>
    public object? Prepared { get; set; }
}

/// <summary>Says that the journal lacks rows of some tables, so that each reader must copy them.</summary>
/// <param name="Tables">Full names; null for all tables, also unknown ones.</param>
/// <param name="Reason">A clause for the pipeline's history.</param>
internal sealed record CopyEntry(IReadOnlyList<string>? Tables, string Reason) : JournalEntry;

/// <summary>Says that the capture no longer selects these tables. Their copies stay as they are.</summary>
internal sealed record DeselectEntry(IReadOnlyList<string> Tables) : JournalEntry;

/// <summary>Ends a transaction. Alone, it is a progress mark, which an idle capture writes each second.</summary>
internal sealed record CommitEntry(JournalPosition Position) : JournalEntry
{
    /// <summary>Whether <see cref="IJournal.StateAtAsync"/> changes here.</summary>
    public bool HasNewState { get; init; }
}
