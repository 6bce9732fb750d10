using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Journal;

/// <summary>All that a journal knows at one commit.</summary>
/// <param name="State">The source's state as JSON; empty if it has none.</param>
/// <param name="Changes">The number of changes before the commit.</param>
internal sealed record JournalCommit(
    JournalFrame Frame, JournalPosition Position, JournalFacts Facts, byte[] State, long Changes)
{
    public bool IsOrigin => Frame.Header.Checkpoint == Facts.Origin;

    public bool IsAt(JournalPosition other) =>
        (Position.Journal, Position.Offset, Position.Source) == (other.Journal, other.Offset, other.Source);
}

/// <summary>Turns the frames of committed transactions into entries, from a checkpoint on. Owned by one task.</summary>
/// <param name="events">Needed for any content but definitions.</param>
internal sealed class JournalReplay(JournalContent content = JournalContent.Definitions, IRowEvents? events = null)
    : IEntryVisitor
{
    /// <summary>What an entry costs in memory beside its key and value.</summary>
    private const int EntryBytes = 400;

    private readonly JournalDecoder _decoder = new(content switch
    {
        JournalContent.Definitions => DecodedChanges.Migrations,
        JournalContent.Rows => DecodedChanges.OfTables,
        _ => DecodedChanges.All,
    }, Array.MaxLength);

    private readonly Dictionary<ChannelName, JournalTable> _tables = [];
    private List<JournalEntry> _entries = [];
    private JournalFrame _frame = null!;
    private JournalFacts? _facts;
    private byte[] _state = [];
    private bool _hasNewState;

    /// <summary>Null before the first commit.</summary>
    public JournalCommit? Last { get; private set; }

    /// <summary>The size of the entries that have not been taken.</summary>
    public long Bytes { get; private set; }

    /// <summary>Counts the migrations and notes, which do more to a target than write rows.</summary>
    public long Orders { get; private set; }

    private IRowEvents Events => events ?? throw new InvalidOperationException("A reader of definitions has no rows.");

    public void Read(JournalFrame frame)
    {
        _frame = frame;
        if (frame.Header.Kind == FrameKind.Opening)
            _decoder.Reset();
        else
            _decoder.Read(frame.Body, this);
    }

    public List<JournalEntry> Take()
    {
        var taken = _entries;
        (_entries, Bytes) = ([], 0);
        return taken;
    }

    void IEntryVisitor.Change(in DecodedChange change)
    {
        if (change.Value is null && content != JournalContent.Events)
            return;
        var record = new ReadRecord(0, change.Number, _frame.Time, null, null, change.Headers)
        {
            KeyBytes = BytesOf(change.Key),
            ValueBytes = BytesOf(change.Value),
        };
        var migration = change.IsMigration ? Migration.Parse(record.Header(Migration.Header)) : null;
        Orders += change.IsMigration ? 1 : 0;
        Add(new ChangeEntry(TableOf(change.Channel), change.Channel.Topic, record) { Migration = migration },
            record.OwnLength);
    }

    void IEntryVisitor.Row(in DecodedRow row)
    {
        if ((row.Value.IsEmpty && content != JournalContent.Events) || TableOf(row.Definition.Name) is not { } table)
            return;

        var stored = new StoredRow(row.Definition, row.Key, row.Origin, row.Value, row.Headers, Events)
        {
            Offset = row.Number,
            Time = _frame.Time,
        };
        // A reader of events needs each one, and here they are made while it writes the earlier ones.
        var change = content == JournalContent.Events ? new(table, table.Topic, Events.EventOf(stored))
            : new ChangeEntry(table, stored);
        Add(change, change.Bytes);
    }

    void IEntryVisitor.Boundary(long number, string topic, bool isEnd, byte[] stored)
    {
        var (key, value) = Events.BoundaryOf(isEnd, stored);
        var record = new ReadRecord(0, number, _frame.Time, null, null, []) { KeyBytes = key, ValueBytes = value };
        Add(new ChangeEntry(table: null, topic, record), record.OwnLength);
    }

    void IEntryVisitor.Note(byte[] note)
    {
        Orders++;
        Add(StoredNote.Decode(note), note.Length);
    }

    void IEntryVisitor.Checkpoint(byte[] facts, byte[] state)
    {
        _facts = JsonSerializer.Deserialize(facts, JournalJson.Default.JournalFacts);
        _hasNewState = !state.AsSpan().SequenceEqual(_state);
        _state = state;
        _tables.Clear();
    }

    void IEntryVisitor.Commit(byte[] position, long currentAtMs)
    {
        var facts = _facts ?? throw new FormatException("a commit has no checkpoint");
        var end = new JournalPosition(facts.Id, _frame.Header.Offset + 1, Encoding.UTF8.GetString(position))
        {
            Era = facts.Era,
            CurrentAtMs = currentAtMs,
        };
        Last = new JournalCommit(_frame, end, facts, _state, _decoder.Changes);
        Add(new CommitEntry(end) { HasNewState = _hasNewState }, position.Length);
        _hasNewState = false;
    }

    private static RecordBytes BytesOf(JournalText? text) =>
        text is var (prefix, rest) ? new RecordBytes(rest, prefix.Length > 0 ? prefix : null) : default;

    private void Add(JournalEntry entry, int bytes)
    {
        _entries.Add(entry);
        Bytes += EntryBytes + bytes;
    }

    private JournalTable? TableOf(ChannelName name) => name.Table.Length == 0 ? null
        : _tables.GetValueOrDefault(name)
            ?? (_tables[name] = new JournalTable($"{name.Schema}.{name.Table}", name.Schema, name.Table, name.Topic));
}
