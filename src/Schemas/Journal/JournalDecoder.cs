using System.Text;

namespace Millrace.Schemas.Journal;

/// <summary>The changes that a decoder restores. It passes over the others at almost no cost.</summary>
internal enum DecodedChanges
{
    Migrations,
    OfTables,
    All,
}

/// <param name="Number">Counts the journal's changes, from 1.</param>
internal readonly record struct DecodedChange(long Number, ChannelName Channel, JournalText? Key, JournalText? Value,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers, bool IsMigration);

/// <summary>What <see cref="JournalEncoder.Row"/> has stored. The cells are parts of their frame.</summary>
/// <param name="Number">Counts the journal's changes, from 1.</param>
internal readonly record struct DecodedRow(long Number, RowDefinition Definition, ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> Origin, ReadOnlyMemory<byte> Value, IReadOnlyList<KeyValuePair<string, byte[]?>> Headers);

/// <summary>Receives a frame's entries. It may keep their bytes, but not change them.</summary>
internal interface IEntryVisitor
{
    void Change(in DecodedChange change);

    void Row(in DecodedRow row);

    /// <param name="number">Counts the journal's changes, from 1.</param>
    void Boundary(long number, string topic, bool isEnd, byte[] stored);

    void Note(byte[] note);

    void Checkpoint(byte[] facts, byte[] state);

    void Commit(byte[] position, long currentAtMs);
}

/// <summary>Reads what a <see cref="JournalEncoder"/> has written, from any checkpoint on. Pure.</summary>
internal sealed class JournalDecoder(DecodedChanges wanted, int maxBlobBytes)
{
    private readonly EntryInput _input = new(wanted == DecodedChanges.Migrations, maxBlobBytes);
    private readonly List<ChannelHistory> _channels = [];
    private readonly List<TableHistory> _tables = [];
    private ShapeSet _positions = new();
    private long _currentAtMs;

    /// <summary>The number of changes that the journal has had.</summary>
    public long Changes { get; private set; }

    /// <summary>Prepares for the frames of a new encoder.</summary>
    public void Reset()
    {
        _channels.Clear();
        _tables.Clear();
        _positions = new ShapeSet();
        _currentAtMs = 0;
    }

    /// <exception cref="FormatException">The body is malformed. The decoder is unusable then.</exception>
    public void Read(ReadOnlyMemory<byte> body, IEntryVisitor visitor)
    {
        _input.Open(body);
        while (_input.Begin() is { } kind)
        {
            switch (kind)
            {
                case EntryKind.Channel:
                    _channels.Add(new ChannelHistory(_channels.Count, ReadName()));
                    break;
                case EntryKind.Table when wanted != DecodedChanges.Migrations:
                    _tables.Add(new TableHistory(_tables.Count, RowDefinition.Read(ReadName(), _input)));
                    break;
                case EntryKind.Row:
                    ReadRow(visitor);
                    break;
                case EntryKind.Begin or EntryKind.End:
                    ReadBoundary(kind == EntryKind.End, visitor);
                    break;
                case EntryKind.Change or EntryKind.Migration:
                    ReadChange(kind == EntryKind.Migration, visitor);
                    break;
                case EntryKind.Note:
                    visitor.Note(_input.Bytes());
                    break;
                case EntryKind.Checkpoint:
                    Reset();
                    Changes = _input.Zigzag();
                    visitor.Checkpoint(_input.Bytes(), _input.Bytes());
                    break;
                case EntryKind.Commit:
                    var position = _positions.Read(_input) ?? throw new FormatException("a commit has no position");
                    visitor.Commit(position.Rest, _currentAtMs += _input.Zigzag());
                    break;
            }
            _input.End();
        }
    }

    private string Text() => Encoding.UTF8.GetString(_input.Bytes());

    private ChannelName ReadName() => new(Text(), Text(), Text());

    private T Numbered<T>(List<T> defined) => _input.Count(int.MaxValue) is var number && number < defined.Count
        ? defined[number] : throw new FormatException($"there is no channel or table {number}");

    private void ReadRow(IEntryVisitor visitor)
    {
        Changes++;
        if (wanted == DecodedChanges.Migrations)
            return;

        var table = Numbered(_tables);
        var (key, value) = (_input.Slice(), _input.Slice());
        var origin = value.IsEmpty ? [] : table.Origins.Read(_input);
        visitor.Row(new DecodedRow(Changes, table.Definition, key, origin, value, table.Headers.Read(_input)));
    }

    private void ReadBoundary(bool isEnd, IEntryVisitor visitor)
    {
        Changes++;
        if (wanted != DecodedChanges.All)
            return;

        var channel = Numbered(_channels);
        visitor.Boundary(Changes, channel.Name.Topic, isEnd, (isEnd ? channel.Ends : channel.Beginnings).Read(_input));
    }

    private void ReadChange(bool isMigration, IEntryVisitor visitor)
    {
        Changes++;
        var channel = Numbered(_channels);
        var needed = channel.Name.Table.Length > 0 ? DecodedChanges.OfTables : DecodedChanges.All;
        if (isMigration)
            channel = new ChannelHistory(channel.Number, channel.Name);
        else if (wanted < needed)
            return;
        visitor.Change(new DecodedChange(Changes, channel.Name, channel.Keys.Read(_input), channel.Values.Read(_input),
            channel.Headers.Read(_input), isMigration));
    }
}
