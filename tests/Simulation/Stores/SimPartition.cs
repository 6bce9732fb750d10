using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Protocol;

namespace Millrace.Simulation.Stores;

/// <summary>A compacted partition with one transactional id.</summary>
internal sealed class SimPartition
{
    private readonly List<Entry> _log = [];
    private readonly List<Entry> _open = [];
    private int _epoch;

    /// <summary>Every record that was ever committed, in the order of the commits.</summary>
    public List<ReadRecord> Committed { get; } = [];

    public long End { get; private set; }

    public long Stable => _open.Count > 0 ? _open[0].Record.Offset : End;

    /// <summary>Aborts the open transaction, and returns the epoch of the next writer.</summary>
    public int Fence()
    {
        Finish(commits: false);
        return ++_epoch;
    }

    /// <param name="epoch">Null outside a transaction.</param>
    public long Append(IEnumerable<PlainRecord> records, int? epoch)
    {
        Require(epoch ?? _epoch);
        var first = End;
        foreach (var (key, value) in records)
        {
            var entry = new Entry(new ReadRecord(0, End++, default, key, value, []));
            _log.Add(entry);
            if (epoch is null)
                Committed.Add(entry.Record);
            else
                _open.Add(entry);
        }

        return first;
    }

    public void Finish(int epoch, bool commits)
    {
        Require(epoch);
        Finish(commits);
    }

    public List<ReadRecord> Read(long from, long end, bool readsAborted = false)
    {
        var before = _log.FindLastIndex(entry => entry.Record.Offset < from);
        return
        [
            .. _log.Skip(before + 1).Where(entry => readsAborted || !entry.IsAborted).Select(entry => entry.Record)
                .TakeWhile(record => record.Offset < Math.Min(end, Stable)),
        ];
    }

    /// <summary>Keeps the last stable record of each key, also if it is a tombstone.</summary>
    public void Compact()
    {
        var stable = Stable;
        var kept = Read(0, stable).GroupBy(record => Convert.ToHexString(record.Key!), record => record.Offset)
            .Select(offsets => offsets.Max()).ToHashSet();
        _log.RemoveAll(entry => entry.Record.Offset < stable && !kept.Contains(entry.Record.Offset));
    }

    private void Require(int epoch)
    {
        if (epoch != _epoch)
            throw ClusterException.Of(ErrorCode.ProducerFenced, "table");
    }

    private void Finish(bool commits)
    {
        if (_open.Count == 0)
            return;
        _open.ForEach(entry => entry.IsAborted = !commits);
        if (commits)
            Committed.AddRange(_open.Select(entry => entry.Record));
        _open.Clear();
        End++; // The marker.
    }

    private sealed class Entry(ReadRecord record)
    {
        public ReadRecord Record => record;

        public bool IsAborted { get; set; }
    }
}
