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

/// <summary>Receives a frame's entries. It may keep their bytes, but not change them.</summary>
internal interface IEntryVisitor
{
    void Change(in DecodedChange change);

    void Note(byte[] note);

    void Checkpoint(byte[] facts, byte[] state);

    void Commit(byte[] position, long currentAtMs);
}

/// <summary>Reads what a <see cref="JournalEncoder"/> has written, from any checkpoint on. Pure.</summary>
internal sealed class JournalDecoder(DecodedChanges wanted, int maxBlobBytes)
{
    private readonly EntryInput _input = new(wanted == DecodedChanges.Migrations, maxBlobBytes);
    private readonly List<ChannelHistory> _channels = [];
    private ShapeSet _positions = new();
    private long _currentAtMs;

    /// <summary>The number of changes that the journal has had.</summary>
    public long Changes { get; private set; }

    /// <summary>Prepares for the frames of a new encoder.</summary>
    public void Reset()
    {
        _channels.Clear();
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
                    _channels.Add(new ChannelHistory(_channels.Count, new ChannelName(Text(), Text(), Text())));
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

    private void ReadChange(bool isMigration, IEntryVisitor visitor)
    {
        Changes++;
        var number = _input.Count(int.MaxValue);
        var channel = number < _channels.Count ? _channels[number]
            : throw new FormatException($"there is no channel {number}");
        var needed = channel.Name.Table.Length > 0 ? DecodedChanges.OfTables : DecodedChanges.All;
        if (isMigration)
            channel = new ChannelHistory(number, channel.Name);
        else if (wanted < needed)
            return;
        visitor.Change(new DecodedChange(Changes, channel.Name, channel.Keys.Read(_input), channel.Values.Read(_input),
            channel.Headers.Read(_input), isMigration));
    }
}
