using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Runs a <see cref="RecursionNode"/>. It counts how often each row is derived at each depth. Invariants:
/// 1. A row depends only on rows of lower depths, so the rows of a cycle cannot keep each other alive.
/// 2. A flush settles the depths in rising order, so it emits only rows of the result, and no passing state of the
///    inputs can reach a limit.
/// 3. An entry whose emitted copies may be wrong is on the agenda, or follows one of the same row that is.
/// </summary>
internal sealed class Recursion : Operator
{
    private readonly RecursionRules _rules;
    private readonly OperatorContext _context;
    private readonly List<Push> _readers;
    private readonly Datum[] _output;
    private readonly int _width;
    private readonly StateTable _rows;
    private readonly StateTable _agenda;
    private readonly Cursor _due;
    private readonly Cursor _depths;
    private readonly RowWriter _row = new();
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();

    public Recursion(RecursionNode node, OperatorContext context, Push next)
    {
        _rules = node.Rules;
        _context = context;
        _readers = [next];
        _output = new Datum[node.Columns.Count];
        _width = node.Seed.Columns.Count;
        _rows = context.NewTable(node, () => new("rows of a recursion",
            [.. TableLayout.PartsOf(node.References())], ["derived copies", "emitted copies"], Version: 1));
        _agenda = context.NewScratch();
        _due = new Cursor(_agenda);
        _depths = new Cursor(_rows);
    }

    /// <summary>The flushes of the step's operators, which run again for each depth.</summary>
    public List<Action> StepFlushes { get; } = [];

    public void AddReader(Push next) => _readers.Add(next);

    public void PushSeed(Datum[] row, long count) => Derive(row, 0, count);

    public void PushStep(Datum[] row, long count) => Derive(row, row[_width].Long + 1, count);

    public override void Flush()
    {
        var gained = 0L;
        while (_due.Seek([]).MoveNext())
        {
            var depth = new RowReader(_due.Key).Long();
            for (_due.Seek(_key.Reset().Long(depth).Span); _due.MoveNext(); _due.Delete())
            {
                _context.Check();
                var change = Settle(_due.Suffix, depth);
                if (change > 0 && depth > _rules.MaxDepth)
                    throw Endless($"takes more than {_rules.MaxDepth} steps",
                        " A materialized view can allow more steps with the option recursion_limit.");
                if ((gained += change) > Limits.RecursiveRows)
                    throw Endless($"adds more than {Limits.RecursiveRows} rows at once");
                if (change != 0)
                    Emit(_due.Suffix, depth, change);
            }
            StepFlushes.ForEach(flush => flush());
        }
    }

    private SqlException Endless(string problem, string remedy = "") =>
        new(SqlState.LimitExceeded, $"WITH RECURSIVE \"{_rules.Name}\" {problem}")
        {
            Hint = $"If its rows form a cycle, correct them, or end the recursion with a condition.{remedy}",
        };

    private void Derive(Datum[] values, long depth, long count)
    {
        var row = _row.Reset().Values(values.AsSpan(0, _width)).Span;
        var copies = Read(row, depth);
        Write(row, depth, copies with { Derived = copies.Derived + count });
        Schedule(row, depth);
    }

    private void Schedule(ReadOnlySpan<byte> row, long depth) =>
        _agenda.Put(_key.Reset().Long(depth).Raw(row).Span, []);

    /// <summary>Returns how many copies of a row the result gains at a depth.</summary>
    private long Settle(ReadOnlySpan<byte> row, long depth)
    {
        var copies = Read(row, depth);
        var wanted = copies.Derived;
        if (!_rules.IsAll)
        {
            wanted = wanted > 0 && FirstDepth(row, from: 0) == depth ? 1 : 0;
            if (FirstDepth(row, from: depth + 1) is { } later)
                Schedule(row, later);
        }
        Write(row, depth, copies with { Emitted = wanted });
        return wanted - copies.Emitted;
    }

    private long? FirstDepth(ReadOnlySpan<byte> row, long from) =>
        _depths.Seek(KeyOf(row, from), row.Length).MoveNext() ? new RowReader(_depths.Suffix).Long() : null;

    private void Emit(ReadOnlySpan<byte> row, long depth, long count)
    {
        new RowReader(row).Values(_output.AsSpan(0, _width));
        _output[_width] = Datum.Of(depth);
        foreach (var reader in _readers)
            reader(_output, count);
    }

    private ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> row, long depth) => _key.Reset().Raw(row).Long(depth).Span;

    private Copies Read(ReadOnlySpan<byte> row, long depth)
    {
        if (!_rows.TryGet(KeyOf(row, depth), out var stored))
            return default;
        var value = new RowReader(stored);
        return new Copies(value.Long(), value.Long());
    }

    private void Write(ReadOnlySpan<byte> row, long depth, Copies copies)
    {
        if (copies == default)
            _rows.Delete(KeyOf(row, depth));
        else
            _rows.Put(KeyOf(row, depth), _value.Reset().Long(copies.Derived).Long(copies.Emitted).Span);
    }

    private readonly record struct Copies(long Derived, long Emitted);
}
