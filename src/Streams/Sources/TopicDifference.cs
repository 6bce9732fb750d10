using Millrace.Streams.State;

namespace Millrace.Streams.Sources;

/// <summary>
/// The records that a topic has and those that it should have, by key, while both change. Listing the difference
/// costs only as much as its size. An empty value stands for no record.
/// </summary>
internal sealed class TopicDifference(StateStore state)
{
    private readonly StateTable _published = state.Scratch();

    /// <summary>The wanted value of each key that the topic has otherwise.</summary>
    private readonly StateTable _due = state.Scratch();

    public void NotePublished(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var wanted = (_due.TryGet(key, out var due) ? due : Published(key)).ToArray();
        _published.Set(key, value);
        Want(key, wanted);
    }

    public void Want(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (Published(key).SequenceEqual(value))
            _due.Delete(key);
        else
            _due.Put(key, value);
    }

    public void AddTo(Outbox outbox)
    {
        for (var due = new Cursor(_due).Seek([]); due.MoveNext();)
            outbox.AddRecord(due.Key, due.Value);
    }

    private ReadOnlySpan<byte> Published(ReadOnlySpan<byte> key) =>
        _published.TryGet(key, out var value) ? value : default;
}
