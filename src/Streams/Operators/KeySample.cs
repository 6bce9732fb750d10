using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>What a <see cref="KeySample"/> knows about a row.</summary>
internal enum Presence
{
    Unknown,
    Absent,
    Present,
}

/// <summary>
/// A bounded sample of a stream's rows, in a logged table. Invariants:
/// 1. It has every added key whose hash is at most the limit, so all keys while there are few.
/// 2. It has at most <see cref="MaxKeys"/> keys, because the limit is halved when there are more.
/// </summary>
internal sealed class KeySample
{
    public const int MaxKeys = 4096;

    private readonly StateTable _table;

    /// <summary>The start of each entry's key. By itself, it is the key of the limit.</summary>
    private readonly byte[] _prefix;
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private long _limit;
    private int _count;

    public KeySample(StateTable table, byte[] prefix)
    {
        _table = table;
        _prefix = prefix;
        _limit = table.TryGet(prefix, out var stored) ? new RowReader(stored).Long() : long.MaxValue;
        Trim();
    }

    /// <summary>
    /// A key with other values is no proof: a connector's key need not be unique. Without a key, other values are no
    /// proof either, since a migration changes them.
    /// </summary>
    public Presence Find(in RowArrival row)
    {
        if (row.Key > _limit)
            return Presence.Unknown;
        if (_table.TryGet(KeyOf(row.Key), out var stored))
            return new RowReader(stored).Long() == row.Row ? Presence.Present : Presence.Unknown;
        return row.HasKey ? Presence.Absent : Presence.Unknown;
    }

    /// <summary>Whether the sample would have the row if that had been added.</summary>
    public bool Covers(in RowArrival row) => row.Key <= _limit;

    public void Add(in RowArrival row)
    {
        if (row.Key > _limit || _table.TryGet(KeyOf(row.Key), out _))
            return;
        _table.Put(KeyOf(row.Key), _value.Reset().Long(row.Row).Span);
        _count++;
        while (_count > MaxKeys)
        {
            _limit /= 2;
            _table.Put(_prefix, _value.Reset().Long(_limit).Span);
            Trim();
        }
    }

    private ReadOnlySpan<byte> KeyOf(long hash) => _key.Reset().Raw(_prefix).Long(hash).Span;

    /// <summary>Deletes the keys above the limit, and counts the others.</summary>
    private void Trim()
    {
        _count = 0;
        for (var entries = new Cursor(_table).Seek(_prefix); entries.MoveNext();)
        {
            if (entries.Suffix.IsEmpty)
                continue;
            if (new RowReader(entries.Suffix).Long() > _limit)
                entries.Delete();
            else
                _count++;
        }
    }
}
