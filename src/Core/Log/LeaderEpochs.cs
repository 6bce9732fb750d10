using System.Globalization;
using System.Text;
using Millrace.Base;
using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <summary>
/// The start offset of each leader epoch of a partition (leader-epoch-checkpoint, KIP-101). Modified under the
/// partition's lock; readers use an immutable list. Epochs and start offsets are strictly increasing.
/// The file is written at each log checkpoint. Recovery reads any missing epochs from the batches, so the recovery
/// point never passes <see cref="FirstUnflushed"/>.
/// </summary>
internal sealed class LeaderEpochs
{
    private readonly IDisk _disk;
    private readonly string _path;
    private volatile Entry[] _entries = [];
    private readonly Lock _flushState = new();
    private int _unflushed;
    private long _firstUnflushed = long.MaxValue;

    public LeaderEpochs(IDisk disk, string directory)
    {
        _disk = disk;
        _path = directory + "/leader-epoch-checkpoint";
        Entry[]? read = disk.Exists(_path) ? Parse(DiskFiles.ReadLines(disk, _path)) : null;
        WasLost = read is null;
        _entries = read ?? [];
    }

    /// <summary>The file was missing or corrupt, so recovery rebuilds the epochs from the batches.</summary>
    public bool WasLost { get; }

    public string Path => _path;

    public bool IsEmpty => _entries.Length == 0;

    public LeaderEpoch Latest => _entries is [.., var last] ? last.Epoch : LeaderEpoch.None;

    /// <summary>The start offset of the first epoch that is not yet in the file; long.MaxValue if all are.</summary>
    public long FirstUnflushed => Volatile.Read(ref _firstUnflushed);

    /// <summary>Records the start offset of a batch's epoch if the epoch is new.</summary>
    public void Assign(LeaderEpoch epoch, Offset startOffset)
    {
        if (epoch > Latest && epoch.Value >= 0)
            Begin(epoch, startOffset);
    }

    private void Begin(LeaderEpoch epoch, Offset startOffset)
    {
        lock (_flushState)
        {
            Volatile.Write(ref _firstUnflushed, Math.Min(_firstUnflushed, startOffset.Value));
            Store([.. _entries.Where(e => e.StartOffset < startOffset), new Entry(epoch, startOffset)]);
        }
    }

    /// <summary>The epoch of an offset; None if the offset precedes all epochs.</summary>
    public LeaderEpoch At(Offset offset)
    {
        Entry[] entries = _entries;
        for (int i = entries.Length - 1; i >= 0; i--)
        {
            if (entries[i].StartOffset <= offset)
                return entries[i].Epoch;
        }

        return LeaderEpoch.None;
    }

    public EpochEndOffset EndOffsetFor(LeaderEpoch epoch, Offset logEndOffset)
    {
        Entry[] entries = _entries;
        if (entries.Length == 0 || epoch == LeaderEpoch.None || epoch > entries[^1].Epoch)
            return EpochEndOffset.None;
        if (epoch == entries[^1].Epoch)
            return new EpochEndOffset(epoch, logEndOffset);
        int above = Array.FindIndex(entries, e => e.Epoch > epoch);
        return new EpochEndOffset(above == 0 ? epoch : entries[above - 1].Epoch, entries[above].StartOffset);
    }

    /// <summary>Each epoch with its end, the newest first.</summary>
    public IEnumerable<EpochEndOffset> Ends(Offset logEndOffset)
    {
        Offset end = logEndOffset;
        foreach (Entry entry in Enumerable.Reverse(_entries))
        {
            yield return new EpochEndOffset(entry.Epoch, end);
            end = entry.StartOffset;
        }
    }

    /// <summary>Removes the epochs that start at or above an offset.</summary>
    public void TruncateTo(Offset offset)
    {
        Entry[] kept = [.. _entries.Where(e => e.StartOffset < offset)];
        if (kept.Length < _entries.Length)
            Store(kept);
    }

    /// <summary>
    /// Removes the epochs that end at or below the log start offset, and starts the oldest remaining one there.
    /// </summary>
    public void StartAt(Offset logStartOffset)
    {
        Entry[] entries = _entries;
        int oldest = Array.FindLastIndex(entries, e => e.StartOffset <= logStartOffset);
        if (oldest < 0 || (oldest == 0 && entries[0].StartOffset == logStartOffset))
            return;
        Store([new Entry(entries[oldest].Epoch, logStartOffset), .. entries[(oldest + 1)..]]);
    }

    /// <summary>Makes the list durable if it changed.</summary>
    public void Flush()
    {
        if (Interlocked.Exchange(ref _unflushed, 0) == 0)
            return;
        Entry[] entries = _entries;
        try
        {
            Write(entries);
        }
        catch
        {
            Volatile.Write(ref _unflushed, 1);
            throw;
        }

        lock (_flushState)
        {
            if (_entries == entries)
                Volatile.Write(ref _firstUnflushed, long.MaxValue);
        }
    }

    /// <summary>
    /// Begins a <see cref="Flush"/> in three steps, between which the caller flushes the whole disk. The epochs must
    /// not change meanwhile.
    /// </summary>
    public void WriteReplacement()
    {
        if (_unflushed != 0)
            DiskFiles.Replace(_disk, _path + DiskFiles.Temporary, Encoding.UTF8.GetBytes(Text(_entries))).Dispose();
    }

    public void Replace()
    {
        if (_unflushed != 0)
            _disk.Rename(_path + DiskFiles.Temporary, _path);
    }

    public void ConfirmReplacement() => (_unflushed, _firstUnflushed) = (0, long.MaxValue);

    private void Write(Entry[] entries) => DiskFiles.WriteAtomically(_disk, _path, Text(entries));

    private static string Text(Entry[] entries)
    {
        var text = new StringBuilder("0\n").Append(entries.Length).Append('\n');
        foreach (Entry entry in entries)
            text.Append(entry.Epoch).Append(' ').Append(entry.StartOffset).Append('\n');
        return text.ToString();
    }

    private void Store(Entry[] entries)
    {
        Invariant.That(entries is not [.., var before, var last]
            || (before.Epoch < last.Epoch && before.StartOffset < last.StartOffset));
        _entries = entries;
        Volatile.Write(ref _unflushed, 1);
    }

    /// <summary>Parses the file's lines; null if the file is corrupt.</summary>
    private static Entry[]? Parse(string[] lines)
    {
        var entries = new List<Entry>();
        if (lines.Length < 2 || lines[1] != (lines.Length - 2).ToString(CultureInfo.InvariantCulture))
            return null;
        foreach (string line in lines.Skip(2))
        {
            string[] parts = line.Split(' ');
            if (parts.Length != 2
                || !int.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out int epoch)
                || !long.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out long offset))
                return null;
            if (entries is [.., var last] && (last.Epoch.Value >= epoch || last.StartOffset.Value >= offset))
                return null;
            entries.Add(new Entry(new LeaderEpoch(epoch), new Offset(offset)));
        }

        return [.. entries];
    }

    private readonly record struct Entry(LeaderEpoch Epoch, Offset StartOffset);
}
