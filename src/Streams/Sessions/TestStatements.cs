using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>TEST.</summary>
internal sealed class TestStatements(SessionContext session)
{
    private const int MaxTestBytes = 16 << 20, MaxDifferences = 5;

    /// <summary>Runs a query as a SELECT over the given rows. It reads and writes no topic.</summary>
    public async Task<SqlResult> TestAsync(
        TestStatement test, Catalog catalog, BindContext stored, CancellationToken cancellation)
    {
        var context = stored with { Find = name => FixtureOf(stored.Find(name), test) };
        var fixtures = new Fixtures();
        var plan = await session.Hidden.PlanAsync(test.Query, new Emit(), catalog, context, cancellation);
        foreach (var given in test.Given)
        {
            await session.Permissions.DescribableAsync(given.Target, catalog, cancellation);
            var insertion =
                await session.Hidden.BindAsync(catalog, context, it => InsertBinder.Bind(given, it), cancellation);
            var encoder = new RecordEncoder(insertion.Target);
            var row = new Datum[insertion.Target.Columns.Count];
            foreach (var values in await RowsAsync(insertion.Plan))
            {
                var (key, value) = encoder.Encode(insertion.Place(values, row));
                fixtures.Add(insertion.Target.Name, key, value);
            }
        }
        var actual = await RowsAsync(plan);
        var expected = test.Expected is null ? []
            : await RowsAsync(await session.Hidden.BindAsync(
                catalog, context, it => Binder.PlanInsert(test.Expected, new Emit(), plan.Columns, it), cancellation));
        var missing = Unmatched(expected, actual, plan.Columns);
        var extra = Unmatched(actual, expected, plan.Columns);
        return missing.Count + extra.Count == 0 ? new SqlResult("TEST") : throw new SqlException(SqlState.AssertFailure,
            $"the test failed; missing rows: {Listed(missing)}; unexpected rows: {Listed(extra)}", test.At);

        async Task<List<Datum[]>> RowsAsync(QueryPlan query)
        {
            session.Permissions.RequireModels(query);
            foreach (var name in query.Uses.Where(catalog.Entries.ContainsKey))
                await session.Permissions.DescribableAsync(new Name(name, test.At), catalog, cancellation);
            var rows = new List<Datum[]>();
            var bytes = 0L;
            var run =
                new BatchQuery(query, session.Engine.Host, fixtures.Open, copy: null, new StatementLog(session.Notice));
            await foreach (var batch in session.Run(run.RunAsync, cancellation))
            {
                rows.AddRange(batch.Rows);
                if ((bytes += batch.Rows.Sum(row => RowSize.Of(row))) > MaxTestBytes)
                    throw new SqlException(
                        SqlState.LimitExceeded, $"a test's rows must fit into {MaxTestBytes >> 20} MiB", test.At);
            }
            return rows;
        }
    }

    /// <summary>A view is computed unless the test gives its rows. All other topics are replaced by fixtures.</summary>
    private static Relation? FixtureOf(Relation? relation, TestStatement test) => relation switch
    {
        not { Topic: not null } => relation,
        { Plan: not null } when test.Given.All(given => $"{given.Target}" != relation.Name) =>
            relation with { Topic = null },
        _ => new Relation(relation.Name, ObjectKind.Stream, relation.Columns)
        {
            Topic = relation.Name,
            Encoding = relation.Encoding == Encoding.Raw ? Encoding.Raw : Encoding.Json,
            Key = relation.HasCopies ? null : relation.Key,
            Watermark = relation.Watermark,
        },
    };

    /// <summary>Lists the rows that have no equal among others, where each of those counts once.</summary>
    private static List<string> Unmatched(List<Datum[]> rows, List<Datum[]> others, IReadOnlyList<Column> columns)
    {
        var order = Comparer<Datum[]>.Create((a, b) => Datum.Compare(Datum.Of(a), Datum.Of(b)));
        var rest = new Queue<Datum[]>(others.Order(order));
        var unmatched = new List<string>();
        foreach (var row in rows.Order(order))
        {
            while (rest.TryPeek(out var lower) && order.Compare(lower, row) < 0)
                rest.Dequeue();
            if (rest.TryPeek(out var next) && order.Compare(next, row) == 0)
                rest.Dequeue();
            else
                unmatched.Add(string.Join(", ", row.Zip(columns, (it, of) => SqlText.Format(it, of.Type) ?? "NULL")));
        }
        return unmatched;
    }

    private static string Listed(List<string> rows) => rows.Count == 0 ? "none"
        : string.Join(", ", rows.Take(MaxDifferences).Select(row => $"({row})"))
            + (rows.Count > MaxDifferences ? $" and {rows.Count - MaxDifferences} more" : "");
}
