using Millrace.Integration.Life.Databases;

namespace Millrace.Integration.Life;

/// <summary>A materialized view of a history.</summary>
/// <param name="table">The table whose drop ends the view.</param>
/// <param name="queryOf">Writes the query for a threshold, with the names that the source has now.</param>
internal sealed class LiveView(string name, Table table, Func<int, string> queryOf)
{
    public string Name => name;

    public Table Table => table;

    public bool HasSink { get; private init; }

    /// <summary>What a replacement changes.</summary>
    public int Threshold { get; set; } = 200_000;

    public string Query => queryOf(Threshold);

    public static LiveView OfRows(Table table) => new($"rows_{table.Number}", table,
        threshold => $"SELECT n, amount, {table.Note} AS note FROM {table.Name} WHERE amount > {threshold}");

    /// <summary>Views over each other and over the rows of the accounts, inner ones first.</summary>
    public static IEnumerable<LiveView> LayersOf(Application application)
    {
        var (accounts, documents) = (application.Accounts, application.Documents);
        yield return new LiveView("total", accounts,
            _ => $"SELECT coalesce(sum(amount), 0) AS amount FROM {accounts.Name}");
        yield return new LiveView("joined", documents, threshold => $"""
            SELECT a.n, count(d.n) AS documents, max(md5(d.body)) AS body, max(a.amount) AS amount
            FROM rows_{accounts.Number} a LEFT JOIN {documents.Name} d ON d.n % 7 = a.n % 7 AND d.amount > {threshold}
            GROUP BY a.n
            """)
        {
            HasSink = true,
        };
        yield return new LiveView("highest", accounts,
            threshold => $"SELECT n, documents FROM joined ORDER BY amount DESC, n LIMIT {1 + (threshold % 11)}")
        {
            HasSink = true,
        };
        foreach (var child in application.Tables.Where(it => it.Parent is not null))
        {
            yield return new LiveView($"family_{child.Number}", child, threshold => $"""
                SELECT p.n, sum(c.amount) AS amount FROM {child.Parent?.Name} p
                FULL JOIN {child.Name} c ON c.parent = p.n AND c.amount > {threshold} GROUP BY p.n
                """);
        }
    }
}
