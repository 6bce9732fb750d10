using System.Security.Cryptography;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>Where a record is.</summary>
internal readonly record struct RecordPlace(string Topic, int Partition, long Offset);

/// <summary>
/// The rows whose expressions have failed in this epoch. Within an epoch, an operator can get rows that the query never
/// has, such as an outer row whose count has not arrived yet. Their retraction cancels the failure.
/// </summary>
/// <param name="changes">Collects what the epoch changes in the <see cref="LastingFailures"/>.</param>
/// <param name="whole">For a shard, the failed rows of its view.</param>
internal sealed class FailedRows(StateTable entries, StateTable changes, FailedRows? whole)
{
    private readonly Dictionary<PlanNode, Step> _steps = [];
    private readonly List<Step> _numbered = [];
    private readonly Cursor _cursor = new(entries);
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private long _arrivals;
    private bool _hasChanges;

    /// <summary>Declares the columns of a node that are computed. A retraction may differ in the others.</summary>
    public void Declare(PlanNode node, IEnumerable<int> columns)
    {
        var step = StepOf(node);
        int[] computed = [.. columns];
        step.Columns.UnionWith(computed);
        step.Identity = whole?._steps.GetValueOrDefault(node)?.Identity
            ?? [.. computed.Intersect(step.Identity ?? computed).Order()];
    }

    /// <summary>Counts a failure that lasts until its row is retracted.</summary>
    public void AddLasting(SqlException error, PlanNode node, Datum[] row, long count)
    {
        // The key has no message, because a later release may word it differently when the row is retracted.
        _key.Reset().Value(Datum.Of(error.State)).Columns(row, StepOf(node).Identity ?? []);
        changes.Add(SHA256.HashData(_key.Span), count, LastingFailures.Encode(error));
        _hasChanges = true;
    }

    public void MoveLastingTo(LastingFailures failures)
    {
        if (_hasChanges)
            failures.TakeFrom(changes);
        _hasChanges = false;
    }

    public void Add(SqlException error, PlanNode node, Datum[] row, long count, RecordPlace? place)
    {
        var step = StepOf(node);
        _key.Reset().Long(step.Number).Value(Datum.Of(error.Message));
        foreach (var column in step.Columns)
            _key.Value(row[column]);
        if (count < 0)
        {
            Cancel(-count);
            return;
        }
        _value.Reset().Value(Datum.Of(error.State)).Value(Datum.Of(error.Hint)).Value(Datum.Of(place?.Topic))
            .Long(place?.Partition ?? 0).Long(place?.Offset ?? 0).Values(row.AsSpan(0, node.Columns.Count));
        entries.Add(_key.Long(_arrivals++).Span, count, _value.Span);
    }

    /// <summary>Reports and forgets the failures that no retraction has cancelled.</summary>
    public void Drain(Action<SqlException, PlanNode, Datum[], RecordPlace?> report)
    {
        if (_arrivals == 0)
            return;
        for (_cursor.Seek([]); _cursor.MoveNext(); _cursor.Delete())
        {
            var key = new RowReader(_cursor.Key);
            var node = _numbered[(int)key.Long()].Node;
            var value = new RowReader(_cursor.Value);
            value.Long();
            var error = new SqlException(value.Value().Text, key.Value().Text) { Hint = TextOf(value.Value()) };
            var topic = TextOf(value.Value());
            var partition = (int)value.Long();
            var offset = value.Long();
            var row = new Datum[node.Columns.Count];
            value.Values(row);
            report(error, node, row, topic is null ? null : new RecordPlace(topic, partition, offset));
        }
        _arrivals = 0;

        static string? TextOf(Datum text) => text.IsNull ? null : text.Text;
    }

    private void Cancel(long copies)
    {
        for (_cursor.Seek(_key.Span); copies > 0 && _cursor.MoveNext();)
        {
            var value = new RowReader(_cursor.Value);
            var cancelled = Math.Min(copies, value.Long());
            entries.Add(_cursor.Key, -cancelled, _value.Reset().Raw(value.Rest).Span);
            copies -= cancelled;
        }
    }

    private Step StepOf(PlanNode node)
    {
        if (_steps.TryGetValue(node, out var step))
            return step;
        _numbered.Add(_steps[node] = step = new Step(node, _numbered.Count, []));
        return step;
    }

    private sealed record Step(PlanNode Node, int Number, SortedSet<int> Columns)
    {
        /// <summary>The columns that every use of the node computes, so that a row's retraction has them too.</summary>
        public int[]? Identity { get; set; }
    }
}
