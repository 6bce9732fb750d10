using System.Security.Cryptography;
using Millrace.Base.Io;
using Millrace.Protocol.Encryption;
using SQLitePCL;

namespace Millrace.Connect.Postgres.Rows.Io;

/// <summary>
/// A key-value store in one SQLite file, plus a few named strings. Owned by one task. Writes are visible at once and
/// become durable atomically at <see cref="Commit"/>. Uncommitted changes may be larger than memory. With a master key
/// the rows are encrypted, under a key that the file holds wrapped.
/// </summary>
internal sealed class RowStore : IDisposable
{
    private const string Opening = """
        PRAGMA locking_mode = EXCLUSIVE;
        PRAGMA journal_mode = WAL;
        PRAGMA synchronous = FULL;
        PRAGMA cache_size = -32768;
        PRAGMA journal_size_limit = 67108864;
        CREATE TABLE IF NOT EXISTS rows (key BLOB PRIMARY KEY NOT NULL, row BLOB NOT NULL) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS facts (name TEXT PRIMARY KEY NOT NULL, value TEXT NOT NULL) WITHOUT ROWID;
        """;

    /// <summary>
    /// A byte that never occurs in UTF-8, so a prefix followed by it sorts after every key with that prefix.
    /// </summary>
    private const byte End = 0xFF;

    private const string KeyFact = "encryption key";
    private const string RemainsFact = "has unencrypted remains";
    private const string Rebuild = "delete the file, then rebuild the row state with: millrace cdc snapshot";
    private const string Purpose = "row state";

    private readonly string _path;
    private readonly sqlite3 _db;
    private readonly sqlite3_stmt _get;
    private readonly sqlite3_stmt _put;
    private readonly sqlite3_stmt _delete;
    private RowCipher? _cipher;
    private bool _isChanged;

    static RowStore() => Batteries_V2.Init();

    /// <exception cref="IOException">The disk fails or is full, or another process has the file.</exception>
    /// <exception cref="ConnectorException">The file is damaged, or can't be written.</exception>
    public RowStore(string path, MasterKeys? master = null)
    {
        _path = path;
        CreatePrivate(Path.GetDirectoryName(path)!);
        var opened = raw.sqlite3_open(path, out _db);
        try
        {
            Check(opened);
            Run(Opening);
            _get = Prepare("SELECT row FROM rows WHERE key = ?");
            _put = Prepare("INSERT INTO rows VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET row = excluded.row");
            _delete = Prepare("DELETE FROM rows WHERE key = ?");
            UseKey(master);
        }
        catch
        {
            _get?.Dispose();
            _put?.Dispose();
            _delete?.Dispose();
            _db.Dispose();
            throw;
        }
    }

    /// <summary>Reads a row; returns its length, or -1 if there is none.</summary>
    public int Get(ReadOnlySpan<byte> key, ref byte[] row)
    {
        key = Stored(key);
        raw.sqlite3_bind_blob(_get, 1, key);
        var length = -1;
        var result = raw.sqlite3_step(_get);
        if (result == raw.SQLITE_ROW)
        {
            var found = raw.sqlite3_column_blob(_get, 0);
            length = found.Length;
            if (row.Length < length)
                row = new byte[length * 2];
            if (_cipher is null)
                found.CopyTo(row);
            else
                length = _cipher.Decrypt(key, found, row);
        }
        Check(raw.sqlite3_reset(_get));
        if (result == raw.SQLITE_ROW && length < 0)
            throw new ConnectorException($"{_path}: an encrypted row was altered", Rebuild);
        return length;
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        key = Stored(key);
        raw.sqlite3_bind_blob(_put, 1, key);
        raw.sqlite3_bind_blob(_put, 2, _cipher is null ? row : _cipher.Encrypt(key, row));
        Change(_put);
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        raw.sqlite3_bind_blob(_delete, 1, Stored(key));
        Change(_delete);
    }

    /// <summary>Deletes all rows whose keys start with the prefix.</summary>
    public void Clear(ReadOnlySpan<byte> prefix)
    {
        using var clear = Prepare("DELETE FROM rows WHERE key >= ? AND key < ?");
        raw.sqlite3_bind_blob(clear, 1, prefix);
        raw.sqlite3_bind_blob(clear, 2, [.. prefix, End]);
        Change(clear);
    }

    /// <summary>Deletes everything but the encryption key.</summary>
    public void Clear()
    {
        Begin();
        Run($"DELETE FROM rows; DELETE FROM facts WHERE name <> '{KeyFact}'");
    }

    public Dictionary<string, string> Facts()
    {
        var facts = new Dictionary<string, string>(StringComparer.Ordinal);
        using var all = Prepare("SELECT name, value FROM facts");
        while (raw.sqlite3_step(all) == raw.SQLITE_ROW)
            facts[raw.sqlite3_column_text(all, 0).utf8_to_string()] = raw.sqlite3_column_text(all, 1).utf8_to_string();
        Check(raw.sqlite3_reset(all));
        return facts;
    }

    /// <summary>Sets a named string; null removes it.</summary>
    public void Set(string name, string? value)
    {
        using var set = Prepare(
            value is null ? "DELETE FROM facts WHERE name = ?" : "REPLACE INTO facts VALUES (?, ?)");
        raw.sqlite3_bind_text(set, 1, name);
        if (value is not null)
            raw.sqlite3_bind_text(set, 2, value);
        Change(set);
    }

    public void Commit()
    {
        if (!_isChanged)
            return;
        Run("COMMIT");
        _isChanged = false;
    }

    /// <summary>Closes the file and discards uncommitted changes.</summary>
    public void Dispose()
    {
        _get.Dispose();
        _put.Dispose();
        _delete.Dispose();
        _db.Dispose();
        _cipher?.Dispose();
    }

    private ReadOnlySpan<byte> Stored(ReadOnlySpan<byte> key) => _cipher is null ? key : _cipher.Key(key);

    /// <summary>Unwraps or creates the store's key, and wraps it with the current master key.</summary>
    private void UseKey(MasterKeys? master)
    {
        var wrapped = Facts().TryGetValue(KeyFact, out var text) ? Convert.FromBase64String(text) : null;
        if (wrapped is null && master is null)
            return;
        var key = wrapped is null ? RandomNumberGenerator.GetBytes(MasterKeys.KeySize)
            : master?.Decrypt(Purpose, wrapped) ?? throw new ConnectorException(
                $"{_path} is encrypted with the master key {MasterKeys.IdOf(wrapped)}, which this node does not have",
                $"add that key to encryption.master.key.file, or {Rebuild}");
        _cipher = new RowCipher(key);
        if (wrapped is null)
            EncryptRows();
        if (wrapped is null || MasterKeys.IdOf(wrapped) != master!.CurrentId)
            Set(KeyFact, Convert.ToBase64String(master!.Encrypt(Purpose, key, RandomNumberGenerator.Fill)));
        Commit();
        if (!Facts().ContainsKey(RemainsFact))
            return;
        Run("VACUUM; PRAGMA wal_checkpoint(TRUNCATE)"); // free pages and the WAL still hold the unencrypted rows
        Set(RemainsFact, null);
        Commit();
    }

    private void EncryptRows()
    {
        Set(RemainsFact, "true");
        Run("CREATE TABLE unencrypted AS SELECT * FROM rows; DELETE FROM rows");
        using (var all = Prepare("SELECT key, row FROM unencrypted"))
        {
            while (raw.sqlite3_step(all) == raw.SQLITE_ROW)
                Put(raw.sqlite3_column_blob(all, 0), raw.sqlite3_column_blob(all, 1));
            Check(raw.sqlite3_reset(all));
        }
        Run("DROP TABLE unencrypted");
    }

    /// <summary>
    /// Creates a directory that only its owner can access, because stored rows include masked and excluded columns.
    /// </summary>
    private static void CreatePrivate(string directory) => PrivateFiles.CreateDirectory(directory);

    private void Begin()
    {
        if (_isChanged)
            return;
        Run("BEGIN IMMEDIATE");
        _isChanged = true;
    }

    private void Change(sqlite3_stmt statement)
    {
        Begin();
        raw.sqlite3_step(statement);
        Check(raw.sqlite3_reset(statement));
    }

    private sqlite3_stmt Prepare(string sql)
    {
        Check(raw.sqlite3_prepare_v2(_db, sql, out var statement));
        return statement;
    }

    private void Run(string sql) => Check(raw.sqlite3_exec(_db, sql));

    private void Check(int result)
    {
        if (result == raw.SQLITE_OK)
            return;
        var message = $"{_path}: {raw.sqlite3_errmsg(_db).utf8_to_string()}";
        throw (result & 0xFF) switch
        {
            raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB => new ConnectorException(message, Rebuild),
            raw.SQLITE_CANTOPEN or raw.SQLITE_PERM or raw.SQLITE_READONLY => new ConnectorException(message,
                "give the connector's user write access, or set another row.state.directory"),
            raw.SQLITE_BUSY => new IOException(message + ": another connector of this name has it open"),
            _ => new IOException(message),
        };
    }
}
