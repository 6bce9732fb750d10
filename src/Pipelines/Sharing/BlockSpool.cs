using Millrace.Connect.Io;

namespace Millrace.Pipelines.Sharing;

/// <summary>
/// Keeps blocks of bytes on disk until they are taken, in any order. Thread-safe. Invariants:
/// 1. The files' lengths add up to at most the limit.
/// 2. A file is emptied or closed as soon as its last block is released.
/// </summary>
internal sealed class BlockSpool(string directory, long maxBytes) : IDisposable
{
    /// <summary>Space is freed a whole file at a time, and each open file takes 128 KiB of memory.</summary>
    private const int MaxFiles = 64;

    private readonly Lock _lock = new();

    /// <summary>The number of kept blocks in each file.</summary>
    private readonly Dictionary<ScratchFile, int> _files = [];
    private ScratchFile? _current;
    private long _bytes;
    private bool _isClosed;

    /// <summary>Returns null if the limit or the disk has no space for the block.</summary>
    public Place? TryAdd(ReadOnlySpan<byte> block)
    {
        lock (_lock)
        {
            if (_isClosed || _bytes + block.Length > maxBytes)
                return null;
            try
            {
                if (_current is null || _current.Length > maxBytes / MaxFiles)
                    _files.Add(_current = new ScratchFile(directory), 0);
                var place = new Place(_current, _current.Length, block.Length);
                _current.Append(block);
                _files[_current]++;
                _bytes += block.Length;
                return place;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _isClosed = true; // Others need what is left of the disk.
                return null;
            }
        }
    }

    /// <summary>Reads a block, and releases it.</summary>
    public void Take(Place place, Span<byte> block)
    {
        lock (_lock)
        {
            place.File.Read(place.Position, block);
            Release(place);
        }
    }

    public void Release(Place place)
    {
        lock (_lock)
        {
            var file = place.File;
            if (--_files[file] > 0)
                return;
            _bytes -= file.Length;
            if (file == _current && !_isClosed && file.Length <= maxBytes / MaxFiles)
            {
                file.Truncate(0);
                return;
            }
            _current = file == _current ? null : _current;
            _files.Remove(file);
            file.Dispose();
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isClosed = true;
            foreach (var file in _files.Keys)
                file.Dispose();
        }
    }

    public readonly record struct Place(ScratchFile File, long Position, int Length);
}
