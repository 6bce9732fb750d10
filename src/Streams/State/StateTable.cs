using System.Buffers.Binary;
using Millrace.Protocol;
using Millrace.Streams.Values;

namespace Millrace.Streams.State;

/// <summary>
/// An ordered map from bytes to bytes: a sorted list of pages. Invariants:
/// 1. The first page has the empty lower bound, and only it may be empty.
/// 2. A span that the table returns is valid until the store is used again, and must not be passed back to it.
/// </summary>
/// <param name="id">Negative for a scratch table, which is neither logged nor restored.</param>
internal sealed class StateTable(StateStore store, int id)
{
    private readonly List<Page> _pages = [];

    /// <summary>The first bytes of each page's bound, so that a search seldom touches the pages.</summary>
    private readonly List<ulong> _heads = [];

    private int _last;

    /// <summary>Changes when entries move.</summary>
    public int Version { get; private set; }

    public int PageCount => _pages.Count;

    public bool TryGet(scoped ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        var page = PageAt(PageOf(key));
        var index = page.Find(key);
        value = index < 0 ? default : page.Value(index);
        return index >= 0;
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var page = PageAt(PageOf(key));
        Put(page, page.Find(key), key, value);
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        var page = PageAt(PageOf(key));
        Delete(page, page.Find(key), key);
    }

    /// <summary>
    /// Adds to the count with which a key's value begins, and returns the sum. At zero the entry is deleted.
    /// </summary>
    /// <param name="rest">The value after the count.</param>
    public long Add(ReadOnlySpan<byte> key, long count, ReadOnlySpan<byte> rest = default)
    {
        var page = PageAt(PageOf(key));
        var index = page.Find(key);
        count += index < 0 ? 0 : new RowReader(page.Value(index)).Long();
        if (count == 0)
            Delete(page, index, key);
        else
            Put(page, index, key, store.Buffer.Reset().Long(count).Raw(rest).Span);
        return count;
    }

    /// <summary>Empties a scratch table.</summary>
    public void Clear()
    {
        while (_pages.Count > 1)
            RemovePage(_pages.Count - 1);
        var first = PageAt(PageOf([]));
        var length = first.Data!.Length;
        var used = first.Used;
        first.Used = 0;
        first.Load([]);
        store.Changed(first, length, used);
        Version++;
    }

    /// <summary>Adds a page of a snapshot. Pages come in the order of their bounds.</summary>
    public void Attach(Page page) => AddPage(_pages.Count, page);

    public Page PageAt(int index) => store.Use(_pages[index]);

    /// <summary>
    /// The index of the page in which a key belongs. Evicts first, so that no page in use is evicted.
    /// </summary>
    public int PageOf(ReadOnlySpan<byte> key)
    {
        store.Evict();
        if (_pages.Count == 0)
            AddPage(0, store.NewPage(id, []));
        var head = HeadOf(key);
        if (_last < _pages.Count && Begins(_last, head, key)
            && !(_last + 1 < _pages.Count && Begins(_last + 1, head, key)))
            return _last;
        var low = 0;
        var high = _pages.Count - 1;
        while (low < high)
        {
            var middle = (low + high + 1) >> 1;
            (low, high) = Begins(middle, head, key) ? (middle, high) : (low, middle - 1);
        }
        return _last = low;
    }

    public void Evict() => store.Evict();

    private static ulong HeadOf(ReadOnlySpan<byte> key)
    {
        if (key.Length >= sizeof(ulong))
            return BinaryPrimitives.ReadUInt64BigEndian(key);
        var head = 0UL;
        for (var i = 0; i < key.Length; i++)
            head |= (ulong)key[i] << (56 - (8 * i));
        return head;
    }

    private bool Begins(int page, ulong head, ReadOnlySpan<byte> key) =>
        _heads[page] < head || (_heads[page] == head && key.SequenceCompareTo(_pages[page].Low) >= 0);

    private void Put(Page page, int index, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Invariant.That(!key.Overlaps(page.Data) && !value.Overlaps(page.Data));
        if (index >= 0 && value.SequenceEqual(page.Value(index)))
            return;
        store.Log(id, key, value, isDeleted: false);
        var length = page.Data!.Length;
        var used = page.Used;
        if (index >= 0 && page.Value(index).Length == value.Length)
        {
            value.CopyTo(page.Value(index));
            store.Changed(page, length, used);
            return;
        }
        Version++;
        if (index >= 0)
            page.Remove(index);
        index = index < 0 ? ~index : index;

        // The slack bounds how often a page whose values keep changing their size is packed.
        if (page.Count > 0 && page.Used + Page.SizeOf(key, value) > Page.Size - (Page.Size / 32))
            Split(page, index, key, value);
        else
            page.Insert(index, key, value);
        store.Changed(page, length, used);
    }

    /// <summary>
    /// Splits in the middle, or after the last key of the table, so that rising keys fill their pages.
    /// </summary>
    private void Split(Page page, int index, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var from = index == page.Count && (_last == _pages.Count - 1 || index == 1) ? index : page.Count / 2;
        var first = from == page.Count ? key : page.Key(from);
        var before = index == from && from < page.Count ? key : page.Key(from - 1);
        var next = store.NewPage(id, first[..(first.CommonPrefixLength(before) + 1)].ToArray());
        var isInNext = from == page.Count || index > from;
        page.Move(from, next);
        (isInNext ? next : page).Insert(isInNext ? index - from : index, key, value);
        Invariant.That(page.Count > 0 && next.Count > 0);
        store.Changed(next, Page.Size, 0);
        AddPage(_last + 1, next);
    }

    private void Delete(Page page, int index, ReadOnlySpan<byte> key)
    {
        if (index < 0)
            return;
        store.Log(id, key, default, isDeleted: true);
        Version++;
        var length = page.Data!.Length;
        var used = page.Used;
        page.Remove(index);
        if (_last > 0 && page.Used < Page.Size / 4 && _pages[_last - 1] is { Data: not null, Used: > 0 } before
            && before.Used + page.Used < Page.Size * 3 / 4)
        {
            var lengthBefore = before.Data.Length;
            var usedBefore = before.Used;
            page.Move(0, before);
            store.Changed(before, lengthBefore, usedBefore);
        }
        store.Changed(page, length, used);
        if (_last > 0 && page.Count == 0)
            RemovePage(_last);
    }

    private void AddPage(int index, Page page)
    {
        Invariant.That((index == 0) == (page.Low.Length == 0));
        _pages.Insert(index, page);
        _heads.Insert(index, HeadOf(page.Low));
    }

    private void RemovePage(int index)
    {
        Invariant.That(index > 0);
        store.Free(_pages[index]);
        _pages.RemoveAt(index);
        _heads.RemoveAt(index);
    }
}

/// <summary>Walks the keys that have a prefix. The table may change meanwhile; the walk continues after its key.
/// </summary>
internal sealed class Cursor(StateTable table)
{
    private readonly RowWriter _prefix = new();
    private readonly RowWriter _key = new();
    private Page? _page;
    private (int Page, int Entry, int Version) _at;

    /// <summary>A copy, which may be passed to the table.</summary>
    public ReadOnlySpan<byte> Key => _key.Span;

    /// <summary>The key after the prefix.</summary>
    public ReadOnlySpan<byte> Suffix => _key.Span[_prefix.Length..];

    /// <summary>Valid until the store is used again.</summary>
    public ReadOnlySpan<byte> Value => _page!.Value(_at.Entry);

    /// <summary>The count with which the value begins.</summary>
    public long Count => new RowReader(Value).Long();

    public Cursor Seek(ReadOnlySpan<byte> prefix) => Seek(prefix, prefix.Length);

    /// <summary>Positions before a key, whose first bytes are the prefix.</summary>
    public Cursor Seek(ReadOnlySpan<byte> from, int prefixLength)
    {
        _prefix.Reset().Raw(from[..prefixLength]);
        _key.Reset().Raw(from);
        _page = null;
        return this;
    }

    public bool MoveNext()
    {
        if (_page?.Data is not null && _at.Version == table.Version)
        {
            _at.Entry++;
        }
        else
        {
            var isStart = _page is null;
            var index = table.PageOf(Key);
            var found = (_page = table.PageAt(index)).Find(Key);
            _at = (index, found < 0 ? ~found : isStart ? found : found + 1, table.Version);
        }
        while (_at.Entry >= _page.Count)
        {
            if (_at.Page + 1 >= table.PageCount)
                return false;
            table.Evict();
            _page = table.PageAt(++_at.Page);
            _at.Entry = 0;
        }
        return TakeKey();
    }

    /// <summary>Moves to the last entry before the cursor's key.</summary>
    public bool MovePrevious()
    {
        var index = table.PageOf(Key);
        var found = (_page = table.PageAt(index)).Find(Key);
        _at = (index, (found < 0 ? ~found : found) - 1, table.Version);
        while (_at.Entry < 0)
        {
            if (_at.Page == 0)
                return false;
            table.Evict();
            _page = table.PageAt(--_at.Page);
            _at.Entry = _page.Count - 1;
        }
        return TakeKey();
    }

    /// <summary>Deletes the entry at the cursor.</summary>
    public void Delete() => table.Delete(Key);

    public void DeleteAll(ReadOnlySpan<byte> prefix)
    {
        for (Seek(prefix); MoveNext();)
            Delete();
    }

    private bool TakeKey()
    {
        var key = _page!.Key(_at.Entry);
        if (!key.StartsWith(_prefix.Span))
            return false;
        _key.Reset().Raw(key);
        return true;
    }
}
