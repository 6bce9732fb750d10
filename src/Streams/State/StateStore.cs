using Millrace.Protocol.Encryption;
using Millrace.Streams.Values;

namespace Millrace.Streams.State;

/// <summary>Receives each change of a store's logged tables.</summary>
internal delegate void Changelog(int table, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isDeleted);

/// <summary>What one query may use for its state.</summary>
/// <param name="MemoryBytes">Pages beyond this are evicted to the file.</param>
/// <param name="MaxBytes">The query fails when its state is larger.</param>
public sealed record StateLimits(long MemoryBytes = 64L << 20, long MaxBytes = 16L << 30)
{
    /// <summary>Encrypts the files; null to leave them plain.</summary>
    public MasterKeys? MasterKeys { get; init; }

    /// <summary>The memory that the query shares with all others of its node; null if there is no total.</summary>
    public MemoryPool? Pool { get; init; }
}

/// <summary>
/// All state of one query, used by one thread at a time. The file holds the last snapshot, and in its open transaction
/// the pages evicted since then. It is opened at the first need, so a small query touches no disk.
/// </summary>
/// <param name="isTemporary">Whether the file is deleted at the end.</param>
internal sealed class StateStore(string path, StateLimits limits, bool isTemporary) : IDisposable
{
    private const int MaxFreeArrays = 256;

    /// <summary>Evicted arrays are used again, because they are old and only a full collection would free them.
    /// </summary>
    private readonly Stack<byte[]> _free = [];
    private readonly Dictionary<int, StateTable> _tables = [];
    private readonly LinkedList<Page> _resident = [];
    private readonly MemoryGrant _grant = new(limits.MemoryBytes, limits.Pool);
    private PageFile? _file;
    private long _nextPage;
    private int _scratchTables;
    private long _otherBytes;

    public Changelog? Changelog { get; set; }

    /// <summary>The size of all entries.</summary>
    public long Bytes { get; private set; }

    public long MemoryBytes { get; private set; }

    /// <summary>A buffer for the tables.</summary>
    public RowWriter Buffer { get; } = new();

    private PageFile File => _file ??= new PageFile(path, isTemporary, limits.MasterKeys);

    public static StateStore Temporary(string directory, StateLimits limits) =>
        new(Path.Combine(directory, $"{Guid.NewGuid():N}.tmp"), limits, isTemporary: true);

    public StateTable Table(int id) =>
        _tables.TryGetValue(id, out var table) ? table : _tables[id] = new StateTable(this, id);

    public StateTable Scratch() => new(this, --_scratchTables);

    /// <summary>Sets this store's part of the limits, for a query that has other stores of some size.</summary>
    public void Share(long memoryBytes, long otherBytes)
    {
        _grant.Limit = memoryBytes;
        _otherBytes = otherBytes;
    }

    /// <summary>Deletes every entry of the logged tables, and logs that.</summary>
    public void DeleteAll()
    {
        foreach (var table in _tables.Values)
            new Cursor(table).DeleteAll([]);
    }

    /// <summary>Loads the index of the last snapshot into an empty store, and returns its label; null if none exists.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public string? Restore()
    {
        if (!System.IO.File.Exists(path) || File.ReadLabel() is not { } label)
            return null;
        foreach (var page in File.ReadIndex().OrderBy(page => page.Low, BytesComparer.Instance))
        {
            Table(page.Table).Attach(page);
            _nextPage = Math.Max(_nextPage, page.Id);
            Bytes += page.Used;
        }
        return label;
    }

    /// <summary>Makes the present state the snapshot. Only the pages that changed are written.</summary>
    public void Snapshot(string label)
    {
        foreach (var page in _resident.Where(page => page.Table >= 0))
            Write(page);
        File.Commit(label);
    }

    public Page NewPage(int table, byte[] low)
    {
        var page = new Page(table, ++_nextPage, low) { IsDirty = true };
        page.Load([], 0, FreeArray());
        return Admit(page);
    }

    public Page Use(Page page)
    {
        page.IsRecent = true;
        if (page.Data is not null)
            return page;
        File.Read(page, FreeArray());
        return Admit(page);
    }

    /// <summary>Accounts for a change, given the page's array length and used bytes before it.</summary>
    public void Changed(Page page, int length, int used)
    {
        page.IsDirty = true;
        MemoryBytes += page.Data!.Length - length;
        if ((Bytes += page.Used - used) > limits.MaxBytes - _otherBytes && page.Used > used)
            throw new SqlException(SqlState.DiskFull, $"the query's state exceeds {limits.MaxBytes} bytes")
            {
                Hint = "EXPLAIN shows what grows. Bound it with a window, or raise sql.query.state.max.bytes.",
            };
    }

    public void Log(int table, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isDeleted)
    {
        if (table >= 0)
            Changelog?.Invoke(table, key, value, isDeleted);
    }

    public void Free(Page page)
    {
        Bytes -= page.Used;
        if (page.IsStored)
            File.Delete(page);
        if (page.Data is not null)
            Release(page);
    }

    /// <summary>
    /// Evicts pages that were not used recently until the rest fit the budget. An idle query calls it too, because the
    /// budget shrinks when others need memory.
    /// </summary>
    public void Evict()
    {
        var before = _grant.Bytes;
        var budget = _grant.Adjust(MemoryBytes);
        var isReturningMemory = budget < before && MemoryBytes > budget;
        while (MemoryBytes > budget)
        {
            var page = _resident.First!.Value;
            if (page.IsRecent)
            {
                page.IsRecent = false;
                _resident.RemoveFirst();
                _resident.AddLast(page.Node!);
                continue;
            }
            Write(page);
            Release(page);
        }
        if (isReturningMemory)
            _free.Clear();
    }

    public void Dispose()
    {
        _grant.Release();
        _file?.Dispose();
        if (isTemporary && _file is not null)
            PageFile.Delete(path);
    }

    private byte[]? FreeArray() => _free.TryPop(out var array) ? array : null;

    private Page Admit(Page page)
    {
        MemoryBytes += page.Data!.Length;
        page.Node = _resident.AddLast(page);
        return page;
    }

    private void Release(Page page)
    {
        MemoryBytes -= page.Data!.Length;
        _resident.Remove(page.Node!);
        page.Node = null;
        if (page.Data.Length == Page.Size && _free.Count < MaxFreeArrays)
            _free.Push(page.Data);
        page.Unload();
    }

    private void Write(Page page)
    {
        if (page.IsDirty)
            File.Write(page);
        page.IsStored = true;
        page.IsDirty = false;
    }
}
