using System.Text.Json;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Journal;

/// <summary>
/// Writes transactions to an opened journal. Its calls block, so it is owned by one thread. Invariants:
/// 1. A writer's first commit is a checkpoint, and so is each one with new facts or a new state.
/// 2. No commit is much further from its checkpoint than the interval, however large its transaction is.
/// 3. The origin is the only commit of its checkpoint.
/// </summary>
internal sealed class JournalWriter
{
    private const long MinIntervalBytes = 256 << 10;
    private const long MaxIntervalBytes = 32 << 20;

    /// <summary>The interval is this multiple of what a checkpoint repeats.</summary>
    private const int IntervalPerDefinitions = 8;

    /// <summary>What a frame may take on disk beside its body.</summary>
    private const int FrameBytes = 100;

    private readonly FrameAppender _frames;
    private readonly JournalEncoder _encoder;
    private readonly long _maxIntervalBytes;
    private readonly CancellationToken _cancellation;
    private JournalFacts? _facts;
    private long? _origin;
    private byte[] _state;
    private long _sinceCheckpoint;

    /// <param name="frames">The opened journal.</param>
    /// <param name="last">Its last commit.</param>
    /// <param name="maxBytes">Its size limit, which must never delete the last checkpoint.</param>
    /// <param name="cancellation">Ends all waits.</param>
    public JournalWriter(FrameAppender frames, JournalCommit? last, long maxBytes, CancellationToken cancellation)
    {
        _frames = frames;
        _encoder = new JournalEncoder(last?.Changes ?? 0, Add);
        _origin = last?.Facts.Origin;
        _state = last?.State ?? [];
        _maxIntervalBytes = Math.Min(MaxIntervalBytes, maxBytes / 4);
        _cancellation = cancellation;
    }

    /// <summary>Called when all commits so far are on stable storage.</summary>
    public Action? Flushed { get; init; }

    private bool IsCheckpointDue => _sinceCheckpoint
        >= Math.Min(_maxIntervalBytes, Math.Max(MinIntervalBytes, IntervalPerDefinitions * _encoder.DefinedBytes));

    public void Change(ChannelName channel, ArraySegment<byte> key, ArraySegment<byte> value,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers) =>
        _encoder.Change(channel, key, value, headers, isMigration: headers is [{ Key: Migration.Header }, ..]);

    /// <param name="value">A cell with the <see cref="StoredRow.Origin"/>, and then the
    /// <see cref="StoredRow.Value"/>; empty for a tombstone.</param>
    public void Row(RowDefinition definition, ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        _frames.BeginRows();
        var origin = value.IsEmpty ? default : Cell.Take(ref value).Bytes;
        _encoder.Row(definition, key, origin.Span, value.Span, headers);
    }

    /// <inheritdoc cref="JournalEncoder.Boundary"/>
    public void Boundary(string topic, bool isEnd, ReadOnlySpan<byte> content)
    {
        _frames.BeginRows();
        _encoder.Boundary(topic, isEnd, content);
    }

    /// <summary>Writes a <see cref="CopyEntry"/> or a <see cref="DeselectEntry"/>.</summary>
    public void Note(JournalEntry note) => _encoder.Note(StoredNote.Encode(note));

    /// <param name="position">The source's position.</param>
    /// <param name="currentAtMs">See <see cref="JournalPosition.CurrentAtMs"/>.</param>
    /// <param name="facts">The writer fills in the origin.</param>
    /// <param name="state">The source's state; null keeps it.</param>
    public void Commit(byte[] position, long currentAtMs, JournalFacts facts, byte[]? state)
    {
        var hasNewState = state is not null && !state.AsSpan().SequenceEqual(_state);
        if (hasNewState || facts != _facts || IsCheckpointDue)
        {
            _encoder.Cut();
            var offset = _frames.BeginCheckpoint();
            _facts = _origin is null ? null : facts;
            _origin ??= offset;
            _state = state ?? _state;
            var stored = facts with { Origin = _origin.Value };
            _encoder.Checkpoint(JsonSerializer.SerializeToUtf8Bytes(stored, JournalJson.Default.JournalFacts), _state);
            _sinceCheckpoint = 0;
        }
        _encoder.Commit(position, currentAtMs);
    }

    public void Flush()
    {
        _frames.FlushAsync(_cancellation).GetAwaiter().GetResult();
        Flushed?.Invoke();
    }

    private void Add(FrameKind kind, ReadOnlySpan<byte> body)
    {
        if (_frames.IsFull)
            Flush();
        _frames.Add(kind, body);
        _sinceCheckpoint += FrameBytes + body.Length;
    }
}
