using System.Text;

namespace Millrace.Schemas.Journal;

/// <summary>The topic of some changes, and the names of their table. The names are empty if they have none.</summary>
internal readonly record struct ChannelName(string Topic, string Schema, string Table);

/// <summary>What the next change of a channel is compared with.</summary>
internal sealed class ChannelHistory(int number, ChannelName name)
{
    public int Number => number;

    public ChannelName Name => name;

    public ShapeSet Keys { get; } = new();

    public ShapeSet Values { get; } = new();

    public HeaderSeries Headers { get; } = new();

    public ByteSeries Beginnings { get; } = new(usesRuns: true);

    public ByteSeries Ends { get; } = new(usesRuns: true);
}

/// <summary>What the next row of a table is compared with.</summary>
internal sealed class TableHistory(int number, RowDefinition definition)
{
    public int Number => number;

    public RowDefinition Definition => definition;

    public ByteSeries Origins { get; } = new(usesRuns: true);

    public HeaderSeries Headers { get; } = new();
}

/// <summary>
/// Turns a capture's records and commits into the bodies of frames. Pure; owned by one task. Invariants:
/// 1. A commit is the last entry of its frame.
/// 2. A checkpoint begins a frame, and nothing after it depends on anything before it.
/// </summary>
/// <param name="changes">The number of changes that the journal has had.</param>
/// <param name="cut">Receives each body, which is valid only during the call.</param>
internal sealed class JournalEncoder(long changes, Action<FrameKind, ReadOnlySpan<byte>> cut)
{
    private readonly EntryOutput _output = new(cut);
    private readonly Dictionary<ChannelName, ChannelHistory> _channels = [];
    private readonly Dictionary<RowDefinition, TableHistory> _tables = [];
    private ChannelHistory? _last;
    private ShapeSet _positions = new();
    private long _changes = changes;
    private long _currentAtMs;

    /// <inheritdoc cref="EntryOutput.DefinedBytes"/>
    public long DefinedBytes => _output.DefinedBytes;

    /// <summary>A key or value without an array is null.</summary>
    public void Change(ChannelName name, ArraySegment<byte> key, ArraySegment<byte> value,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers, bool isMigration)
    {
        var channel = ChannelOf(name);
        if (isMigration)
            channel = new ChannelHistory(channel.Number, name);
        _output.Begin(isMigration ? EntryKind.Migration : EntryKind.Change);
        _output.Count(channel.Number);
        channel.Keys.Write(key, _output);
        channel.Values.Write(value, _output);
        channel.Headers.Write(headers, _output);
        _output.End();
        _changes++;
    }

    /// <param name="key">The key's cells; none for a row without a key.</param>
    /// <param name="origin">The change's place in the source, which differs little from the last one.</param>
    /// <param name="value">The operation and the event's cells; none for a tombstone.</param>
    public void Row(RowDefinition definition, ReadOnlySpan<byte> key, ReadOnlySpan<byte> origin,
        ReadOnlySpan<byte> value, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var table = _tables.GetValueOrDefault(definition) ?? Define(definition);
        _output.Begin(EntryKind.Row);
        _output.Count(table.Number);
        _output.Bytes(key);
        _output.Bytes(value);
        if (!value.IsEmpty)
            table.Origins.Write(origin, _output);
        table.Headers.Write(headers, _output);
        _output.End();
        _changes++;
    }

    /// <summary>Stores what the record of a transaction's beginning or end says.</summary>
    public void Boundary(string topic, bool isEnd, ReadOnlySpan<byte> content)
    {
        var channel = ChannelOf(new ChannelName(topic, "", ""));
        _output.Begin(isEnd ? EntryKind.End : EntryKind.Begin);
        _output.Count(channel.Number);
        (isEnd ? channel.Ends : channel.Beginnings).Write(content, _output);
        _output.End();
        _changes++;
    }

    public void Note(ReadOnlySpan<byte> note)
    {
        _output.Begin(EntryKind.Note);
        _output.Bytes(note);
        _output.End();
    }

    /// <summary>Ends the open frame, so that the caller knows where a checkpoint will begin.</summary>
    public void Cut() => _output.Cut(FrameKind.Part);

    /// <summary>Follows <see cref="Cut"/>, and precedes <see cref="Commit"/>.</summary>
    public void Checkpoint(ReadOnlySpan<byte> facts, ReadOnlySpan<byte> state)
    {
        _channels.Clear();
        _tables.Clear();
        _last = null;
        _positions = new ShapeSet();
        _currentAtMs = 0;
        _output.DefinedBytes = 0;
        _output.Begin(EntryKind.Checkpoint);
        _output.Entry.Zigzag(_changes);
        _output.Definition(facts);
        _output.Definition(state);
        _output.End();
    }

    public void Commit(byte[] position, long currentAtMs)
    {
        _output.Begin(EntryKind.Commit);
        _positions.Write(position, _output);
        _output.Entry.Zigzag(currentAtMs - _currentAtMs);
        _output.End();
        _output.Cut(FrameKind.Commit);
        _currentAtMs = currentAtMs;
    }

    private ChannelHistory ChannelOf(ChannelName name) =>
        _last = _last?.Name == name ? _last : _channels.GetValueOrDefault(name) ?? Define(name);

    private ChannelHistory Define(ChannelName name)
    {
        _output.Begin(EntryKind.Channel);
        WriteName(name);
        _output.End();
        return _channels[name] = new ChannelHistory(_channels.Count, name);
    }

    private TableHistory Define(RowDefinition definition)
    {
        _output.Begin(EntryKind.Table);
        WriteName(definition.Name);
        definition.Write(_output);
        _output.End();
        return _tables[definition] = new TableHistory(_tables.Count, definition);
    }

    private void WriteName(ChannelName name)
    {
        foreach (var text in (ReadOnlySpan<string>)[name.Topic, name.Schema, name.Table])
            _output.Definition(Encoding.UTF8.GetBytes(text));
    }
}
