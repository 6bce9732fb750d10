using System.Buffers;
using System.Globalization;
using Millrace.Base;
using Millrace.Base.Io;
using Millrace.Core.Audit;

namespace Millrace.Broker.Io.Audit;

/// <summary>The limits of an audit log's files; -1 means no limit of retention.</summary>
internal sealed record AuditLimits(long SegmentBytes, long RetentionMs, long RetentionBytes);

/// <summary>
/// Appends entries to the newest file of an audit log, starts new files and deletes old ones. One thread uses it.
/// 1. The chain continues across files and restarts.
/// 2. After a failed write or flush, the same bytes are written again at the same place, never only flushed again.
/// 3. A file is deleted only after an entry that announces it is on stable storage.
/// 4. Nothing is ever removed from a file but an incomplete last line, which a crash leaves.
/// </summary>
internal sealed class AuditWriter : IDisposable
{
    private const string Start = "Start";
    private const string Stop = "Stop";

    private readonly string _directory;
    private readonly AuditLimits _limits;
    private readonly Action<Notice> _log;
    private readonly FileStream _lock;
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private FileStream? _file;
    private string _path;
    private long _length;
    private long _sequence;
    private string _hash = AuditLine.Origin;
    private DateTimeOffset? _fileBegun;

    /// <summary>Finds the end of the log and records the start.</summary>
    /// <exception cref="IOException">The log cannot be read or written, or another process writes it.</exception>
    public AuditWriter(string directory, AuditLimits limits, DateTimeOffset now, Action<Notice> log)
    {
        (_directory, _limits, _log, _path) = (directory, limits, log, AuditFiles.PathOf(directory, 1));
        Directory.CreateDirectory(directory);
        _lock = new FileStream(
            Path.Combine(directory, ".audit.lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        try
        {
            Append(Own(now, Start, Recover()));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The newest entry's number and hash, in the form that <c>millrace audit verify --expect</c> takes.
    /// </summary>
    public string Head => $"{_sequence}:{_hash}";

    /// <summary>Numbers the entries and flushes them to stable storage. After a failure none of them counts.</summary>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void Append(params IReadOnlyList<AuditEntry> entries)
    {
        if (_length >= _limits.SegmentBytes)
            Roll();
        _file ??= Open();
        var (sequence, hash) = (_sequence, _hash);
        _bytes.ResetWrittenCount();
        foreach (var entry in entries)
            hash = AuditLine.Write(entry with { Sequence = ++sequence }, hash, _bytes);
        if (RandomAccess.GetLength(_file.SafeFileHandle) > _length)
            RandomAccess.SetLength(_file.SafeFileHandle, _length);
        RandomAccess.Write(_file.SafeFileHandle, _bytes.WrittenSpan, _length);
        StableStorage.Flush(_file.SafeFileHandle, _path);
        (_sequence, _hash, _length) = (sequence, hash, _length + _bytes.WrittenCount);
        _fileBegun ??= entries[0].Time;
    }

    /// <summary>Deletes the files that are too old or too many. The newest file always stays.</summary>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void Retain(DateTimeOffset now)
    {
        if (_limits is { RetentionMs: < 0, RetentionBytes: < 0 })
            return;
        bool IsExpired(DateTimeOffset? time) =>
            _limits.RetentionMs >= 0 && (now - time)?.TotalMilliseconds > _limits.RetentionMs;
        if (IsExpired(_fileBegun))
            Roll(); // Otherwise a quiet log would keep its entries for ever.
        var files = AuditFiles.List(_directory).ConvertAll(file => (file.First, Info: new FileInfo(file.Path)));
        var (bytes, count) = (files.Sum(file => file.Info.Length), 0);
        while (count < files.Count - 1 && (IsExpired(files[count].Info.LastWriteTimeUtc)
            || (_limits.RetentionBytes >= 0 && bytes > _limits.RetentionBytes)))
            bytes -= files[count++].Info.Length;
        if (count == 0)
            return;
        var first = files[count].First.ToString(CultureInfo.InvariantCulture);
        Append(Own(now, AuditFiles.Retention, $"deleted the entries before {first}", first));
        foreach (var (_, info) in files.Take(count))
            info.Delete();
    }

    /// <summary>Records a clean shutdown.</summary>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public void Close(DateTimeOffset now)
    {
        Append(Own(now, Stop, ""));
        _log.Info($"The audit log ends at {Head.As("audit_head")}.");
    }

    public void Dispose()
    {
        _file?.Dispose();
        _lock.Dispose();
    }

    /// <summary>Continues after the last entry, and returns what the start's entry says about the previous run.
    /// </summary>
    private string Recover()
    {
        var files = AuditFiles.List(_directory);
        if (files.Count == 0)
            return "";
        (_path, _sequence) = (files[^1].Path, files[^1].First - 1);
        _length = LengthOfLines(_path);
        _fileBegun = AuditFiles.Lines(_path).Select(AuditLine.Parse).FirstOrDefault()?.Entry.Time;
        var last = files.AsEnumerable().Reverse().SelectMany(file => AuditFiles.Lines(file.Path).Reverse())
            .Select(AuditLine.Parse).FirstOrDefault(line => line is not null);
        (_sequence, _hash) = (Math.Max(_sequence, last?.Entry.Sequence ?? 0), last?.Hash ?? _hash);
        return last?.Entry.Event is { Kind: AuditKind.System, Action: Stop } ? ""
            : "the previous run did not shut down cleanly, so its last events and counts may be missing";
    }

    /// <summary>The position after the last line feed.</summary>
    private static long LengthOfLines(string path)
    {
        using var file = File.OpenHandle(path, share: FileShare.ReadWrite);
        var block = new byte[4096];
        for (var end = RandomAccess.GetLength(file); end > 0; end -= block.Length)
        {
            var start = Math.Max(0, end - block.Length);
            var read = RandomAccess.Read(file, block.AsSpan(0, (int)(end - start)), start);
            if (block.AsSpan(0, read).LastIndexOf((byte)'\n') is >= 0 and var at)
                return start + at + 1;
        }

        return 0;
    }

    private void Roll()
    {
        if (_file is not null && RandomAccess.GetLength(_file.SafeFileHandle) > _length)
        {
            RandomAccess.SetLength(_file.SafeFileHandle, _length);
            StableStorage.Flush(_file.SafeFileHandle, _path);
        }

        _file?.Dispose();
        (_file, _path, _length, _fileBegun) = (null, AuditFiles.PathOf(_directory, _sequence + 1), 0, null);
        _file = Open();
        _log.Info($"The audit log continues in a new file after {Head.As("audit_head")}.");
    }

    private FileStream Open()
    {
        var file = PrivateFiles.Open(
            _path, FileMode.OpenOrCreate, PrivateFiles.OfOwner | UnixFileMode.GroupRead, FileShare.ReadWrite);
        try
        {
            StableStorage.FlushDirectory(_directory);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private static AuditEntry Own(DateTimeOffset now, string action, string detail, string resource = "") => new(
        0, now, new AuditEvent(AuditKind.System, "", "", action, IsAllowed: true)
        {
            Resource = resource,
            Detail = detail,
        }, 1);
}
