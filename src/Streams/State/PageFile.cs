using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Millrace.Base.Io;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;
using SQLitePCL;

namespace Millrace.Streams.State;

/// <summary>
/// A snapshot's pages in SQLite, whose transaction stays open until the next. Each has a checksum or is encrypted.
/// The changelog is the durable copy, so a file that is lost or damaged costs only the time to rebuild it.
/// </summary>
/// <exception cref="IOException">Any call, if the disk fails or is full.</exception>
/// <exception cref="InvalidDataException">Any call, if the file is damaged or has another key.</exception>
internal sealed class PageFile : IDisposable
{
    private const string Purpose = "millrace sql state";

    /// <summary>The row that holds the label. Pages are numbered from 1.</summary>
    private const long LabelId = 0;

    /// <summary>SQLite spreads a row over several such pages, and so wastes little on rows of any size.</summary>
    private const int CompactPageBytes = 2048;

    private const int MinCompressedBytes = 512;
    private const int HeaderBytes = 2 * sizeof(int);
    private const string SelectEntries = "SELECT entries FROM pages WHERE id = ?";

    private readonly string _path;
    private readonly MasterKeys? _keys;
    private readonly sqlite3 _db;
    private readonly Dictionary<string, sqlite3_stmt> _statements = [];
    private byte[] _sealed = [];

    static PageFile() => Batteries_V2.Init();

    public PageFile(string path, bool isTemporary, MasterKeys? keys, bool isCompact = false)
    {
        IsCompact = isCompact;
        _path = path;
        _keys = keys;
        CreateDirectory(Path.GetDirectoryName(path)!);
        var opened = raw.sqlite3_open(path, out _db);
        try
        {
            Check(opened);
            Check(raw.sqlite3_exec(_db, $"""
                PRAGMA page_size = {(isCompact ? CompactPageBytes : Page.Size)};
                PRAGMA locking_mode = EXCLUSIVE;
                PRAGMA journal_mode = {(isTemporary ? "OFF" : "WAL")};
                PRAGMA synchronous = {(isTemporary ? "OFF" : "NORMAL")};
                PRAGMA journal_size_limit = 67108864;
                CREATE TABLE IF NOT EXISTS pages (id INTEGER PRIMARY KEY, header BLOB, entries BLOB);
                BEGIN;
                """));
        }
        catch
        {
            _db.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Whether pages that are not encrypted are compressed, and each commit empties the write-ahead log. A compressed
    /// page has an inverted checksum, so a release that cannot read it rebuilds the file.
    /// </summary>
    public bool IsCompact { get; }

    /// <summary>Creates the directory of the state, which only its owner may read.</summary>
    public static void CreateDirectory(string path) => PrivateFiles.CreateDirectory(path);

    public static void Delete(string path)
    {
        foreach (var file in new[] { path + "-wal", path }.Where(File.Exists))
            File.Delete(file);
    }

    public string? ReadLabel()
    {
        var get = Prepare(SelectEntries, LabelId);
        var label = raw.sqlite3_step(get) == raw.SQLITE_ROW
            ? Encoding.UTF8.GetString(Open(raw.sqlite3_column_blob(get, 0))) : null;
        Check(raw.sqlite3_reset(get));
        return label;
    }

    /// <summary>Returns the pages, without their entries.</summary>
    public List<Page> ReadIndex()
    {
        var pages = new List<Page>();
        var all = Prepare($"SELECT id, header FROM pages WHERE id > {LabelId}");
        while (raw.sqlite3_step(all) == raw.SQLITE_ROW)
        {
            var header = Open(raw.sqlite3_column_blob(all, 1)).ToArray();
            pages.Add(new Page(BitConverter.ToInt32(header), raw.sqlite3_column_int64(all, 0), header[HeaderBytes..])
            {
                Used = BitConverter.ToInt32(header, sizeof(int)),
                IsInSnapshotFile = true,
            });
        }
        Check(raw.sqlite3_reset(all));
        return pages;
    }

    public void Read(Page page, byte[]? array)
    {
        var get = Prepare(SelectEntries, page.Id);
        var isFound = raw.sqlite3_step(get) == raw.SQLITE_ROW;
        if (isFound)
            Load(page, raw.sqlite3_column_blob(get, 0), array);
        Check(raw.sqlite3_reset(get));
        if (!isFound)
            throw Damaged();
    }

    public void Write(Page page) =>
        Put(page.Id, [.. BitConverter.GetBytes(page.Table), .. BitConverter.GetBytes(page.Used), .. page.Low],
            page.Pack());

    public void Delete(Page page) => Run(Prepare("DELETE FROM pages WHERE id = ?", page.Id));

    public void Commit(string label)
    {
        Put(LabelId, [], Encoding.UTF8.GetBytes(label));
        Check(raw.sqlite3_exec(_db, IsCompact ? "COMMIT; PRAGMA wal_checkpoint(TRUNCATE); BEGIN" : "COMMIT; BEGIN"));
    }

    /// <summary>Discards what was written since the last snapshot.</summary>
    public void Dispose()
    {
        foreach (var statement in _statements.Values)
            statement.Dispose();
        _db.Dispose();
    }

    private void Put(long id, ReadOnlySpan<byte> header, ReadOnlySpan<byte> entries)
    {
        var put = Prepare("INSERT OR REPLACE INTO pages VALUES (?, ?, ?)", id);
        raw.sqlite3_bind_blob(put, 2, Seal(header));
        raw.sqlite3_bind_blob(put, 3, IsCompact && _keys is null && id != LabelId ? Compress(entries) : Seal(entries));
        Run(put);
    }

    /// <summary>The result is valid until the next call.</summary>
    private ReadOnlySpan<byte> Compress(ReadOnlySpan<byte> entries)
    {
        if (entries.Length < MinCompressedBytes)
            return Seal(entries);
        using var compressed = new PooledBuffer(entries.Length);
        Codec.Compress(CompressionType.Lz4, Codec.DefaultLevel, entries, compressed);
        var stored = Seal(compressed.Span);
        BinaryPrimitives.WriteUInt32LittleEndian(_sealed, ~BinaryPrimitives.ReadUInt32LittleEndian(stored));
        return stored;
    }

    private void Load(Page page, ReadOnlySpan<byte> stored, byte[]? array)
    {
        var isCompressed = IsCompact && _keys is null && BinaryPrimitives.TryReadUInt32LittleEndian(stored, out var crc)
            && ~crc == Crc32C.Compute(stored[sizeof(uint)..]);
        if (!isCompressed)
        {
            page.Load(Open(stored), 0, array);
            return;
        }
        using var entries = new PooledBuffer(Page.Size);
        if (Codec.TryDecompress(CompressionType.Lz4, stored[sizeof(uint)..], entries) != DecompressResult.Ok)
            throw Damaged();
        page.Load(entries.Span, 0, array);
    }

    /// <summary>The result is valid until the next call. SQLite copies a value when it is bound.</summary>
    private ReadOnlySpan<byte> Seal(ReadOnlySpan<byte> plain)
    {
        if (_keys is not null)
            return _keys.Encrypt(Purpose, plain, RandomNumberGenerator.Fill);
        var length = sizeof(uint) + plain.Length;
        if (_sealed.Length < length)
            _sealed = new byte[Math.Max(length, Page.Size)];
        BinaryPrimitives.WriteUInt32LittleEndian(_sealed, Crc32C.Compute(plain));
        plain.CopyTo(_sealed.AsSpan(sizeof(uint)));
        return _sealed.AsSpan(0, length);
    }

    /// <summary>The result is valid as long as the argument is.</summary>
    private ReadOnlySpan<byte> Open(ReadOnlySpan<byte> stored)
    {
        if (_keys is not null)
            return _keys.Decrypt(Purpose, stored) ?? throw Damaged();
        return BinaryPrimitives.TryReadUInt32LittleEndian(stored, out var crc)
            && crc == Crc32C.Compute(stored[sizeof(uint)..]) ? stored[sizeof(uint)..] : throw Damaged();
    }

    private InvalidDataException Damaged() => new($"{_path} is damaged, or was written with another encryption key");

    private sqlite3_stmt Prepare(string sql, long? id = null)
    {
        if (!_statements.TryGetValue(sql, out var statement))
        {
            Check(raw.sqlite3_prepare_v2(_db, sql, out statement));
            _statements[sql] = statement;
        }
        if (id is { } value)
            raw.sqlite3_bind_int64(statement, 1, value);
        return statement;
    }

    private void Run(sqlite3_stmt statement)
    {
        raw.sqlite3_step(statement);
        Check(raw.sqlite3_reset(statement));
    }

    private void Check(int result)
    {
        if (result is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB)
            throw Damaged();
        if (result != raw.SQLITE_OK)
            throw new IOException($"{_path}: {raw.sqlite3_errmsg(_db).utf8_to_string()}");
    }
}
