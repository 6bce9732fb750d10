using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>Computes a plan that reads no topic, on the calling thread.</summary>
internal static class ConstantQuery
{
    private const int MaxRows = 100_000;

    public static List<Datum[]> Run(PlanNode plan, SqlHost host, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        using var store = host.TemporaryStore();
        var counts = new SortedDictionary<Datum, long>(Comparer<Datum>.Create(Datum.Compare));
        var total = 0L;
        var context = new OperatorContext(store, _ => { }, cancellation)
        {
            BatchTime = Times.Of(host.Time.GetUtcNow().UtcDateTime),
        };
        new Dataflow(plan, context, (row, count) =>
        {
            if ((total += count) > MaxRows)
                throw new SqlException(SqlState.LimitExceeded, $"a step of the query has more than {MaxRows} rows");
            var key = Datum.Of(row[..plan.Columns.Count]);
            counts[key] = counts.GetValueOrDefault(key) + count;
        }).Flush();
        return [.. counts.SelectMany(it => Enumerable.Repeat(it.Key.Items, (int)it.Value))];
    }
}
