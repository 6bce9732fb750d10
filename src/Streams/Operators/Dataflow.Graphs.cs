using Millrace.Streams.Planning;

namespace Millrace.Streams.Operators;

// The steps by which a plan is no tree: those that several others read, and those that read themselves.
internal sealed partial class Dataflow
{
    /// <summary>The shared steps that have readers, and whose inputs are still to be built.</summary>
    private readonly OrderedDictionary<SharedNode, SharedRows> _unbuilt = [];

    private readonly Dictionary<WorkingNode, Recursion> _recursions = [];

    private void ReadShared(SharedNode node, int[] needed, Push next)
    {
        if (!_unbuilt.TryGetValue(node, out var rows))
            _unbuilt[node] = rows = new SharedRows(node, _context);
        rows.AddReader(needed, next);
    }

    /// <summary>A shared step is built after all its readers, which choose its columns, and flushed before them.
    /// </summary>
    /// <param name="firstFlush">The index of the first flush that can be a reader's.</param>
    private void BuildShared(int firstFlush, Func<SharedNode, bool> isDue)
    {
        while (_unbuilt.Keys.Where(isDue).MaxBy(node => node.Height) is { } node && _unbuilt.Remove(node, out var rows))
        {
            var ofReaders = _flushes[firstFlush..];
            _flushes.RemoveRange(firstFlush, ofReaders.Count);
            Add(rows, node.Input, rows.Needs, rows.Push);
            _flushes.AddRange(ofReaders);
        }
    }

    private void BuildRecursion(RecursionNode node, Push next)
    {
        var recursion = new Recursion(node, _context, next);
        Build(node.Seed, Enumerable.Range(0, node.Seed.Columns.Count), recursion.PushSeed);
        var firstFlush = _flushes.Count;
        _recursions[node.Working] = recursion;
        Build(node.Step, Enumerable.Range(0, node.Step.Columns.Count), recursion.PushStep);
        BuildShared(firstFlush, shared => shared.Nodes.Contains(node.Working) && !shared.Nodes.Contains(node));
        recursion.StepFlushes.AddRange(_flushes[firstFlush..]);
        _flushes.Add(recursion.Flush);
    }
}
