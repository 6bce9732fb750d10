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

/// <summary>One record of a plain connector. That of a stored row is made only if a reader asks for it.</summary>
internal sealed record ChangeEntry : JournalEntry
{
    private ReadRecord? _record;

    public ChangeEntry(JournalTable? table, string topic, ReadRecord record) =>
        (Table, Topic, _record) = (table, topic, record);

    public ChangeEntry(JournalTable table, StoredRow row) => (Table, Topic, Row) = (table, table.Topic, row);

    /// <summary>Null for a record of no table, such as the end of a transaction.</summary>
    public JournalTable? Table { get; }

    public string Topic { get; }

    /// <summary>Null for a record that is stored as its event, or that has been replaced.</summary>
    public StoredRow? Row { get; private init; }

    /// <summary>The record exactly as a plain connector writes it. Its schemas are shared prefixes.</summary>
    public ReadRecord Record
    {
        get => _record ??= Row!.Events.EventOf(Row);
        init => (_record, Row) = (value, null);
    }

    /// <summary>Set if the record changes the table's definition.</summary>
    public Migration? Migration { get; init; }

    /// <summary>The position after the change, if it ends a transaction and the target has several sessions.</summary>
    public JournalPosition? End { get; set; }

    /// <summary>
    /// The same whenever the change is read, and higher than that of each earlier change in the journal. A row of a
    /// copy has the offset 0.
    /// </summary>
    public long Offset => Row?.Offset ?? Record.Offset;

    /// <summary>The size of the key and the value, without their schemas.</summary>
    public int Bytes => Row?.Bytes ?? Record.OwnLength;

    /// <summary>
    /// Returns the record for a reader that takes its value from <see cref="ChangeValues"/>. For a stored row, the
    /// value's bytes are the row's cells, and so give only its size.
    /// </summary>
    public ReadRecord Outline() => Row is not { } row ? Record : new(0, row.Offset, row.Time, null, null, row.Headers)
    {
        KeyBytes = row.Events.KeyOf(row),
        ValueBytes = new RecordBytes(row.Value, row.Definition.ValuePrefix),
    };
}

/// <summary>Says that the journal lacks rows of some tables, so that each reader must copy them.</summary>
/// <param name="Tables">Full names; null for all tables, also unknown ones.</param>
/// <param name="Reason">A clause for the pipeline's history.</param>
internal sealed record CopyEntry(IReadOnlyList<string>? Tables, string Reason) : JournalEntry
{
    public CopyCause Cause { get; init; }

    /// <summary>The ids of the attached partitions whose rows are all that the journal lacks; null if it lacks more.
    /// </summary>
    public IReadOnlyList<string>? Partitions { get; init; }

    public static CopyEntry Of(IReadOnlyList<string>? tables, CopyCause cause) =>
        new(tables, ClauseOf(cause)) { Cause = cause };

    public static CopyEntry OfAttached(string table, string partition) =>
        Of([table], CopyCause.UnloggedRows) with { Partitions = [partition] };

    public static string ClauseOf(CopyCause cause) => cause switch
    {
        // Readers of release 0.5.0 decide by the first two texts, and may be in the cluster.
        CopyCause.NewTables => ReleasedTexts.NewTablesReason,
        CopyCause.ChangedColumns => ReleasedTexts.ChangedColumnsReason,
        CopyCause.UnloggedRows => "the source's log lacks rows",
        CopyCause.UnfinishedSnapshot => "a snapshot was not finished",
        CopyCause.CreatedTable => "the source has a new table",
        CopyCause.ReplacedTable => "a schema-change tool has replaced it",
        CopyCause.RenamedIntoSelection => "a rename has brought it into the selection",
        _ => "the source's log has a gap",
    };
}

/// <summary>Why a capture orders a copy. Journals store the numbers, and release 0.6.0 has those up to 3.</summary>
internal enum CopyCause
{
    Other = 0,

    /// <summary>The capture selects tables that it has not selected before.</summary>
    NewTables = 1,

    /// <summary>The capture masks or excludes other columns.</summary>
    ChangedColumns = 2,

    /// <summary>The source has lost the position, and cannot show that it was not restored.</summary>
    PossibleRestore = 3,
    Gap = 4,
    UnloggedRows = 5,
    UnfinishedSnapshot = 6,
    CreatedTable = 7,
    ReplacedTable = 8,
    RenamedIntoSelection = 9,
}

/// <summary>Says that the capture no longer selects these tables. Their copies stay as they are.</summary>
internal sealed record DeselectEntry(IReadOnlyList<string> Tables) : JournalEntry;

/// <summary>Ends a transaction. Alone, it is a progress mark, which an idle capture makes each second.</summary>
internal sealed record CommitEntry(JournalPosition Position) : JournalEntry
{
    /// <summary>Whether <see cref="IJournal.StateAtAsync"/> changes here.</summary>
    public bool HasNewState { get; init; }
}
