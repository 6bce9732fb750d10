using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Record = Millrace.Protocol.Records.Record;

namespace Millrace.Simulation.Stores;

/// <summary>
/// Two nodes take a view from each other and crash between any two steps of its epochs. The view counts its input by
/// key, in the real <see cref="ViewState"/> with its snapshots on disk. The steps are in the order of ViewRun's.
/// </summary>
internal sealed class ViewCommitRun(StoreWorld world, string directory)
{
    private const int Counts = 7;
    private const int Keys = 3;
    private static readonly CatalogEntry View = new("v", ObjectKind.MaterializedView, "", "0123456789abcdef");

    private int _writerEpoch;
    private long _committedOffset;

    private SimPartition Changelog => world.Partition;

    public void Run()
    {
        var runs = new IEnumerator<bool>?[2];
        try
        {
            for (var step = 0; step < 150; step++)
            {
                var node = world.Random.Next(runs.Length);
                if (runs[node] is null && world.Chance(0.2))
                    runs[node] = Steps(node).GetEnumerator();
                if (runs[node] is { } run && (world.Chance(0.04) || !TryStep(run)))
                {
                    run.Dispose();
                    runs[node] = null;
                }

                if (world.Chance(0.05))
                    Changelog.Compact();
            }
        }
        finally
        {
            Array.ForEach(runs, run => run?.Dispose());
        }
    }

    private static bool TryStep(IEnumerator<bool> run)
    {
        try
        {
            return run.MoveNext();
        }
        catch (ClusterException)
        {
            return false; // It was fenced.
        }
    }

    private static long OffsetOf(ViewState state) => state.Positions.Offsets.GetValueOrDefault("in")?[0] ?? 0;

    private static long CountOf(ViewState state, long key) =>
        state.Store.Table(Counts).TryGet([(byte)key], out var count) ? BitConverter.ToInt64(count) : 0;

    private static void Apply(ViewState state, ReadRecord record) => state.Apply(
        new Record { HasKey = true, Key = record.Key, HasValue = record.Value is not null, Value = record.Value });

    /// <summary>One run of the view. It may be paused or crash at each yield.</summary>
    private IEnumerable<bool> Steps(int node)
    {
        var host = new SqlHost(_ => throw new NotSupportedException(), Path.Combine(directory, $"{node}"), _ => { });
        Directory.CreateDirectory(host.Directory);
        using var state = new ViewState(host, View);
        var epoch = _writerEpoch = world.Bug == StoreBug.WriterIsNotFenced ? _writerEpoch : Changelog.Fence();
        yield return true;
        Restore(state, epoch);
        for (var offset = OffsetOf(state); ;)
        {
            for (var records = world.Random.Next(1, 4); records > 0; records--, offset++)
                state.Store.Table(Counts).Put(
                    [(byte)(offset % Keys)], BitConverter.GetBytes(CountOf(state, offset % Keys) + 1));
            yield return true;
            if (world.Bug == StoreBug.PositionsCommitLater)
                Changelog.Finish(epoch, commits: true);
            state.Positions = new Positions { Offsets = { ["in"] = new() { [0] = offset } } };
            if (world.Bug == StoreBug.SnapshotBeforeCommit)
                state.Snapshot(isStopping: true);
            yield return true;
            Changelog.Finish(epoch, commits: true);
            _committedOffset = offset;
            yield return true;
            state.Snapshot(isStopping: world.Chance(0.2));
        }
    }

    private void Restore(ViewState state, int epoch)
    {
        var end = Changelog.Stable;
        foreach (var record in Changelog.Read(state.Resume(end), end))
            Apply(state, record);
        state.Offset = end;
        state.Log((key, value) => state.Appended(
            Changelog.Append([new PlainRecord(key.ToArray(), value.IsEmpty ? null : value.ToArray())], epoch), 1));

        var offset = OffsetOf(state);
        StoreWorld.Check(offset == _committedOffset, $"a run resumes at {offset}, not at {_committedOffset}");
        for (var key = 0; key < Keys; key++)
            StoreWorld.Check(CountOf(state, key) == (offset + Keys - 1 - key) / Keys, "a record is not counted once");
    }
}
