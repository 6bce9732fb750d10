using System.Collections.Concurrent;
using System.Text;
using Millrace.Client.Producing;
using Millrace.Shared;
using Millrace.Streams.Inputs;
using Millrace.Testing;

namespace Millrace.Integration.Sql;

/// <summary>
/// Hands the views of flink-views.sql over to real Flink and runs their scripts unchanged, with two parallel tasks.
/// </summary>
public sealed class FlinkComparisonTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task FlinkEndsInTheSameTables()
    {
        await using var flink = await FlinkProcess.StartAsync("-Xmx2g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");
        await using var broker = await MillraceBroker.StartAsync();
        await using var sql = new SqlClient(broker.BootstrapServers);
        await LoadAsync(broker, sql);
        var differences = new ConcurrentQueue<string>();
        var views = FlinkViews.Groups.SelectMany(it => it.Value.Select((query, i) => (Name: $"{it.Key}{i}", query)));
        await Parallel.ForEachAsync(views, new ParallelOptions { MaxDegreeOfParallelism = 3 }, async (view, _) =>
        {
            if (await CompareAsync(flink, sql, view.Name, view.query) is { Length: > 0 } difference)
                differences.Enqueue($"{view.Name}: {difference}");
        });

        // A session's bounds would lose their microseconds, so the job fails.
        var failure = await CompareAsync(
            flink, sql, "fine", "SELECT window_start FROM SESSION(clicks, at, INTERVAL '1' MINUTE)");
        Assert.True(differences.IsEmpty, string.Join('\n', differences));
        Assert.Contains("event time is finer than milliseconds", failure);
    }

    /// <summary>One job has all patterns, which are numbered. MILLRACE_SEED gives others.</summary>
    [Fact(Explicit = true)]
    public async Task FlinkFindsTheSameMatches()
    {
        await using var flink = await FlinkProcess.StartAsync("-Xmx2g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");
        await using var broker = await MillraceBroker.StartAsync();
        await using var sql = new SqlClient(broker.BootstrapServers);
        var patterns = new RandomPatterns(new Random(Faults.FaultRun.Seed));
        await sql.RunAsync(patterns.Stream());
        var query = string.Join(" UNION ALL ", Enumerable.Range(0, 40).Select(patterns.Query));
        var difference = await CompareAsync(flink, sql, "matches", query);
        Assert.True(difference.Length == 0, $"{query.Replace(" UNION ALL ", "\n")}\n{difference}");
        Faults.FaultRun.Report(
            $"patterns and matches: {(await sql.RunAsync("SELECT count(DISTINCT p), count(*) FROM matches"))[0]}");
    }

    private static async Task LoadAsync(MillraceBroker broker, SqlClient sql)
    {
        foreach (var topic in FlinkViews.Records.Select(record => record.Topic).Distinct())
            await broker.CreateTopicAsync(topic);
        using var producer = new TransactionalProducer(
            sql.Engine.Server, new ProducerOptions("load", TimeSpan.FromMinutes(5)), _ => { });
        producer.Open(Cancellation);
        foreach (var (topic, key, value) in FlinkViews.Records)
        {
            producer.Write(topic, Encoding.UTF8.GetBytes(key), value is null ? default : Encoding.UTF8.GetBytes(value),
                Cancellation);
        }
        producer.Commit(Cancellation);
        await sql.RunAsync(FlinkViews.Inputs);
    }

    /// <summary>Returns how the job failed or its rows differ, or else an empty text.</summary>
    private static async Task<string> CompareAsync(FlinkProcess flink, SqlClient sql, string view, string query)
    {
        var expected = await RowsAsync(sql, view, $"CREATE MATERIALIZED VIEW {view} AS {query}");
        var script = await sql.RunAsync(
            $"ALTER VIEW {view} SET (engine = 'flink'); EXPORT VIEW {view} AS FLINK SQL WITH (bounded = true)");
        if (await flink.RunAsync(script, parallelism: 2) is { Length: > 0 } failure)
            return failure;
        var actual = await RowsAsync(sql, view, "FLUSH");
        if (expected.Count != actual.Count || expected.Count == 0)
            return $"{actual.Count} rows for {expected.Count}\n  missing {string.Join(" / ", expected.Except(actual))}"
                + $"\n  only on Flink {string.Join(" / ", actual.Except(expected))}";
        var names = (await sql.RunAsync($"DESCRIBE {view}")).Select(line => line.Split('|')[0]);
        return string.Concat(expected.Zip(actual).SelectMany(rows => names
            .Zip(rows.First.Split('|'), rows.Second.Split('|')).Where(it => it.Second != it.Third)
            .Select(it => $"\n  {it.First} of row {rows.First.Split('|')[0]} is {it.Third}, not {it.Second}")));
    }

    /// <summary>Flink omits the trailing zeros of a numeric that has no declared scale.</summary>
    private static async Task<List<string>> RowsAsync(SqlClient sql, string view, string before) =>
    [
        .. (await sql.RunAsync($"{before}; SELECT * FROM {view}"))
            .Where(row => !row.Contains("2030-01-01") && !row.Contains("2029-12-31"))
            .Select(row => string.Join('|', row.Split('|').Select(
                value => value.Contains('.') ? value.TrimEnd('0').TrimEnd('.') : value)))
            .Order(StringComparer.Ordinal),
    ];
}
