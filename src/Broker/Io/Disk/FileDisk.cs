using System.IO.Enumeration;
using Millrace.Base.Io;
using Millrace.Core.Log;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// A data directory in the file system. However many files are open, few of them hold a descriptor at a time
/// (<see cref="FileHandles"/>). Every failure is an <see cref="IOException"/>.
/// </summary>
internal sealed class FileDisk : IDisk
{
    /// <summary>The page cache budget for disk reads: the read-ahead of the kernel and a few consumers.</summary>
    private const long ReadBudget = 64 << 20;

    private static readonly EnumerationOptions Everything = new() { AttributesToSkip = 0, IgnoreInaccessible = false };

    private readonly string _root;
    private readonly IFileCalls _calls;
    private readonly FileHandles _handles;
    private readonly CachedPages _written;
    private readonly CachedPages _read;
    private readonly long _device;
    private volatile bool _isOneFileSystem;

    /// <param name="root">The directory, which is created if it does not exist.</param>
    /// <param name="maxHandles">The maximum number of open descriptors, except for files with unflushed
    /// writes.</param>
    /// <param name="cacheBytes">The recently written bytes to keep in the page cache; negative for no limit.</param>
    /// <param name="reserve">Replaces <paramref name="maxHandles"/> while descriptors are scarce.</param>
    /// <param name="calls">Null for those of this system.</param>
    public FileDisk(
        string root, int maxHandles, long cacheBytes = -1, HandleReserve? reserve = null, IFileCalls? calls = null)
    {
        _calls = calls ?? IFileCalls.OfThisSystem;
        _root = Path.GetFullPath(root);
        _handles = new FileHandles(_calls, maxHandles, reserve);
        _written = new CachedPages(cacheBytes);
        _read = new CachedPages(cacheBytes < 0 ? cacheBytes : ReadBudget);
        FileFailures.Guard(() => Directory.CreateDirectory(_root));
        _device = _calls.DeviceOf(_root);
        _isOneFileSystem = _device != -1;
    }

    public FileDisk(string root)
        : this(root, OpenFiles.ReservedForLogs)
    {
    }

    /// <summary>False once a file was opened that a link or a mount may have put on another file system.</summary>
    public bool IsOneFileSystem => _isOneFileSystem;

    /// <summary>Descriptors that are open now.</summary>
    public int Handles => _handles.Count;

    /// <summary>Bytes that were written and flushed, and are still within the budget.</summary>
    public long WrittenBytesInCache => _written.Bytes;

    /// <summary>Bytes that were read from the disk, and are still within the budget.</summary>
    public long ReadBytesInCache => _read.Bytes;

    /// <summary>Adds the files that have unflushed writes to a list.</summary>
    public void ListUnflushed(List<FileDiskFile> files) => _handles.ListUnflushed(files);

    public IDiskFile Open(string path)
    {
        var file = FileDiskFile.Open(_root, path, _handles, _written, _read);
        if (_isOneFileSystem && _calls.DeviceOf(Full(path)) != _device)
            _isOneFileSystem = false;
        return file;
    }

    public bool Exists(string path) => _calls.Exists(Full(path));

    public void Delete(string path) => _calls.Delete(Full(path));

    public void Rename(string from, string to)
    {
        if (to is DataKeys.FileName or DataKeys.CopyName)
            FileFailures.Guard(() => PrivateFiles.Restrict(Full(from)));
        _calls.Rename(Full(from), Full(to));
    }

    public void CreateDirectory(string path) => _calls.CreateDirectory(Full(path));

    public void DeleteDirectory(string path)
    {
        if (Exists(path))
            FileFailures.Guard(() => Directory.Delete(Full(path), recursive: true));
    }

    public IReadOnlyList<string> List(string path)
    {
        IReadOnlyList<string> names = [];
        FileFailures.Guard(() => names =
        [
            .. new FileSystemEnumerable<string>(
                Full(path), (ref FileSystemEntry entry) => entry.FileName.ToString(), Everything),
        ]);
        return names;
    }

    public void FlushDirectory(string path) => _calls.FlushDirectory(Full(path));

    /// <summary>
    /// Closes the descriptors unused since the last call, except those of files with unflushed writes.
    /// </summary>
    public void CloseIdle() => _handles.CloseIdle();

    /// <summary>Enforces the page cache budget. Call after a flush, on a thread that no client waits for.</summary>
    public void TrimCache() => _written.Trim();

    private string Full(string path) => path.Length == 0 ? _root : _root + "/" + path;
}
