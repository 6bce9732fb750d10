using System.Buffers.Text;
using Millrace.Base;
using Millrace.Broker.Io.Linux;
using Millrace.Core.Log;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// Flushes a data directory's file system with syncfs (decision 0003). Owned by the node, which creates it before the
/// first write.
/// 1. It is used only where syncfs is durable and reports every failed write: on ext4 and XFS, from Linux 5.17 on.
/// 2. Its descriptor is older than all writes, so no other process can consume an error that concerns them.
/// 3. After a failure it is never used again: a later call would not repeat the error, which may concern any file of
/// the file system. Each log's own flush then tells whether that log has lost a write.
/// 4. It is not used if any file of the directory is on another file system.
/// </summary>
internal sealed class SharedFlush : ISharedFlush, IDisposable
{
    private const long Ext4 = 0xEF53;
    private const long Xfs = 0x58465342;

    /// <summary>With more dirty pages on the machine, syncfs may keep producers waiting for other programs.</summary>
    private const long MaxDirtyKiB = 64 << 10;

    /// <summary>A disk writes about this much in the time of one flush, so a long queue may wait for more.</summary>
    private const long KiBPerFlush = 256;

    /// <summary>The few logs of one commit are flushed in parallel, so they must not wait for much else.</summary>
    private const long MaxDirtyKiBOfFew = 4 * KiBPerFlush;

    private const long DirtyCheckMs = 20;

    private readonly FileDisk _files;
    private readonly FailStopDisk _disk;
    private readonly int _directory;
    private readonly bool _isReliable;
    private readonly Action<Notice> _log;
    private readonly List<FileDiskFile> _unflushed = [];
    private long _checkedAt;
    private long _dirtyKiB = long.MaxValue;
    private volatile bool _hasFailed;

    public SharedFlush(string root, FileDisk files, FailStopDisk disk, Action<Notice> log)
    {
        (_files, _disk, _log, _directory) = (files, disk, log, Native.OpenReadOnly(root));
        _isReliable = Environment.OSVersion.Version >= new Version(5, 17)
            && Native.FileSystemType(_directory) is Ext4 or Xfs;
        Syncfs = () => Native.Syncfs(_directory, root);
    }

    /// <summary>The system call, which a test can make fail.</summary>
    public Action Syncfs { get; init; }

    public bool IsWorthwhileForFew => IsPossibleBelow(MaxDirtyKiBOfFew);

    public bool IsWorthwhile(int flushes) => IsPossibleBelow(Math.Max(MaxDirtyKiB, flushes * KiBPerFlush));

    public bool TryFlush()
    {
        if (_hasFailed || !_files.IsOneFileSystem)
            return false;
        _files.ListUnflushed(_unflushed);
        _unflushed.RemoveAll(static file => !file.TryBeginSharedFlush());
        try
        {
            Syncfs();
        }
        catch (IOException failure)
        {
            _hasFailed = true;
            _log($"A write has failed in the file system of a data directory: {failure.Message.As("failure")}. "
                + $"It may concern another program. Logs are flushed separately until the restart; check the disk.");
        }

        var hasSucceeded = !_hasFailed && _disk.Failure is null;
        foreach (var file in _unflushed)
            file.EndSharedFlush(hasSucceeded);
        _unflushed.Clear();
        return hasSucceeded;
    }

    public void Dispose() => Native.Close(_directory);

    private bool IsPossibleBelow(long dirtyKiB)
    {
        if (_isReliable && Environment.TickCount64 is var now && now - Volatile.Read(ref _checkedAt) > DirtyCheckMs)
        {
            Volatile.Write(ref _checkedAt, now);
            Volatile.Write(ref _dirtyKiB, DirtyKiB());
        }

        return Volatile.Read(ref _dirtyKiB) <= dirtyKiB
            && !_hasFailed && _files.IsOneFileSystem && _disk.Failure is null;
    }

    private static long DirtyKiB()
    {
        const string Path = "/proc/meminfo";
        Span<byte> text = stackalloc byte[4096];
        var descriptor = -1;
        try
        {
            descriptor = Native.OpenReadOnly(Path);
            text = text[..Native.Read(descriptor, 0, text, Path)];
            var name = "Dirty:"u8;
            return text.IndexOf(name) is >= 0 and var at
                && Utf8Parser.TryParse(text[(at + name.Length)..].TrimStart((byte)' '), out long dirty, out _)
                ? dirty
                : long.MaxValue;
        }
        catch (IOException)
        {
            return long.MaxValue;
        }
        finally
        {
            if (descriptor >= 0)
                Native.Close(descriptor);
        }
    }
}
