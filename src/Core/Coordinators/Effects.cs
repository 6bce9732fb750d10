using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Coordinators;

/// <summary>A record to append; a null value deletes the key.</summary>
internal readonly record struct CoordinatorRecord(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value);

/// <summary>
/// A response to send, either at once or, with <paramref name="AfterCommit"/>, when everything appended to the
/// partition so far is committed, including this call's records if it has any.
/// </summary>
internal readonly record struct CoordinatorReply(PendingReply Token, IMessage Response, bool AfterCommit);

/// <summary>
/// The output of one or more calls of a core. The shell appends the records as one batch, replays each, then sends the
/// replies. The shell owns, clears and reuses this object.
/// <para>1. A record's bytes are valid until the next <see cref="Append"/> or <see cref="Clear"/>.</para>
/// <para>2. Responses do not reference the bytes of a request.</para>
/// </summary>
internal sealed class Effects : IDisposable
{
    private readonly WireWriter _bytes = new();
    private readonly List<(int Start, int KeyEnd, int ValueEnd)> _records = [];
    private readonly List<CoordinatorReply> _replies = [];
    private readonly List<CoordinatorMessage> _messages = [];

    public int RecordCount => _records.Count;

    /// <summary>Bytes of all keys and values.</summary>
    public int RecordBytes { get; private set; }

    public IReadOnlyList<CoordinatorReply> Replies => _replies;

    /// <summary>Messages to send once everything appended to the partition so far is committed.</summary>
    public IReadOnlyList<CoordinatorMessage> Messages => _messages;

    /// <summary>The producer whose transaction the records belong to; null if they are not transactional.</summary>
    public ProducerIdAndEpoch? TransactionOf { get; set; }

    /// <summary>
    /// True if the records would be produced again if lost. They need no flush of their own and go with the next one.
    /// </summary>
    public bool IsRepeatable { get; set; }

    public CoordinatorRecord Record(int index)
    {
        var (start, keyEnd, valueEnd) = _records[index];
        var written = _bytes.Written;
        var value = valueEnd < 0 ? default(ReadOnlyMemory<byte>?) : written[keyEnd..valueEnd];
        return new CoordinatorRecord(written[start..keyEnd], value);
    }

    public void Clear()
    {
        _bytes.Clear();
        _records.Clear();
        _replies.Clear();
        _messages.Clear();
        TransactionOf = null;
        IsRepeatable = false;
        RecordBytes = 0;
    }

    public void Dispose() => _bytes.Dispose();

    /// <summary>Adds a record; the key is prefixed with its int16 type and the value with its int16 version.</summary>
    public void Append(short type, IMessage key, short version, IMessage? value)
    {
        var start = _bytes.Length;
        _bytes.Int16(type);
        key.Write(_bytes, 0);
        var keyEnd = _bytes.Length;
        if (value is not null)
        {
            _bytes.Int16(version);
            value.Write(_bytes, version);
        }

        _records.Add((start, keyEnd, value is null ? -1 : _bytes.Length));
        RecordBytes += _bytes.Length - start;
    }

    /// <summary>Discards all records after the first <paramref name="count"/>.</summary>
    public void DropRecords(int count)
    {
        for (var i = count; i < _records.Count; i++)
            RecordBytes -= Math.Max(_records[i].KeyEnd, _records[i].ValueEnd) - _records[i].Start;
        _records.RemoveRange(count, _records.Count - count);
    }

    public void Reply(PendingReply token, IMessage response, bool afterCommit = false) =>
        _replies.Add(new CoordinatorReply(token, response, afterCommit));

    public void Send(CoordinatorMessage message) => _messages.Add(message);
}
