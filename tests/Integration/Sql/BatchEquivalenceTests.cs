using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Time.Testing;
using Millrace.Shared;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Values;
using Millrace.Streams.Workers;

namespace Millrace.Integration.Sql;

/// <summary>
/// At every committed epoch a view equals DuckDB's answer over the same input, for random queries, data, epoch cuts and
/// crashes. Half of the views get another number of threads at each start. MILLRACE_SEED gives other cases.
/// </summary>
public sealed partial class BatchEquivalenceTests
{
    private const int Records = 24;

    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", null);
    private static readonly int Cases = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full" ? 500 : 50;

    [Fact]
    public Task EveryEpochEqualsDuckDb() => CompareAsync(Cases, queries => queries.Next());

    [Fact]
    public Task FramesAndPatternsEqualDuckDb() => CompareAsync(Cases / 2, queries => (queries.NextSimple(), false));

    [Fact]
    public Task SlicedWindowsEqualDuckDb() => CompareAsync(Cases / 2, queries => (queries.NextHop(), true));

    private static async Task CompareAsync(int cases, Func<RandomQueries, (string Sql, bool OnClose)> next)
    {
        // This optimizer of DuckDB takes a group's key for unique even after unnest, and so loses rows.
        var script = new StringBuilder(
            "SET threads = 1; SET disabled_optimizers = 'join_elimination';\n.nullvalue ''\n");
        var epochs = new List<(string What, List<string> Rows)>();
        var failures = new List<string>();
        for (var seed = Seed * 10_000; seed < (Seed * 10_000) + cases; seed++)
        {
            var random = new Random(seed);
            var (topics, (query, onClose)) = (Fill(random, script), next(new RandomQueries(random)));
            var sql = Dialects().Replace(query, "$1") + (onClose ? " EMIT ON WINDOW CLOSE" : "");
            try
            {
                var time = new FakeTimeProvider(DateTimeOffset.UnixEpoch);
                var catalog = SimulatedView.CatalogOf(
                    $"{RandomQueries.Definitions}; CREATE MATERIALIZED VIEW v AS {sql}",
                    rules: seed % 3 == 0 ? 0 : CatalogEntry.SliceRules);
                if (catalog.Entries["v"] is { Rules: > 0 } entry)
                    catalog = catalog.With(
                        "v", entry with { Key = ViewKeys.Choose(catalog.RelationOf(entry), null, catalog) });
                using var view = new SimulatedView(
                    catalog, topics, random, seed % 4 == 0, time, seed % 2 == 0 ? () => AnyThreads(random) : null);
                var now = "";
                for (var isDone = false; !isDone;)
                {
                    var crashes = random.Next(5) == 0;
                    time.Advance(TimeSpan.FromSeconds(2.5));
                    await view.EpochAsync(crashes);
                    now = crashes ? now : $"make_timestamp({Times.Of(time.GetUtcNow().UtcDateTime)})";
                    isDone = view.IsCaughtUp;
                    if (view.Positions.Offsets.Count == 0)
                        continue;
                    epochs.Add(($"seed {seed}, epoch {epochs.Count}: {sql}", view.Rows));
                    script.AppendLine(Oracle(Dialects().Replace(query, "$2").Replace("{now}", now), view.Positions))
                        .AppendLine(".print #");
                }
                Assert.Empty(view.Dropped);
            }
            catch (Exception e)
            {
                failures.Add($"seed {seed}: {sql}\n{e}");
            }
        }
        var answers = (await ChildProcess.Run(
            $"{script}", TestServers.Require("duckdb", "bin/duckdb"), "-bail", "-list", "-noheader")).Split('#');
        Assert.Equal(epochs.Count + 1, answers.Length);
        var wrong =
            epochs.Zip(answers, (epoch, answer) => (epoch.What, Ours: string.Join(' ', epoch.Rows), Theirs: string.Join(
                ' ', answer.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal))))
            .Where(it => it.Ours != it.Theirs).DistinctBy(it => it.What.Split(',')[0]).Take(5)
            .Aggregate("", (all, it) => $"{all}\n{it.What}\n  ours   {it.Ours}\n  DuckDB {it.Theirs}");
        Assert.True(wrong.Length == 0 && failures.Count == 0, string.Join('\n', failures.Take(3).Prepend(wrong)));
        Assert.InRange(epochs.Count(epoch => epoch.Rows.Count > 0), epochs.Count / 2, epochs.Count);
    }

    /// <summary>Limits so low that a few rows cross threads, fill buffers, and divide the state in any epoch.</summary>
    private static Parallelism AnyThreads(Random random) => new(Threads: random.Next(1, 5))
    {
        MinFetchBytes = random.Next(400),
        MinStateBytes = random.Next(200),
        BatchRows = random.Next(1, 6),
        BufferBytes = 1 << random.Next(4, 16),
    };

    /// <summary>Fills two partitions of each topic, and DuckDB's table of all records. No event is late.</summary>
    private static MemoryTopics Fill(Random random, StringBuilder script)
    {
        var (topics, rows) = (new MemoryTopics(random, maxFetch: 8), new List<string>());
        foreach (var topic in new[] { "a", "b", "e", "f" })
        {
            for (var i = 0; i < Records; i++)
            {
                var isTable = topic is "a" or "b";
                var (id, x, y, isDeleted) =
                    (isTable ? random.Next(8) : i, Small(), Small(), isTable && random.Next(4) == 0);

                // The versions of an as-of join have distinct times.
                var time = Times.FormatTimestamp((((2 * i) + random.Next(10)) * Times.Second) + (topic == "f" ? i : 0));
                var offset = topics.Add(topic, id % 2, $"{{\"id\":{id}}}",
                    isDeleted ? null : $"{{\"id\":{id},\"x\":{x},\"y\":{y},\"t\":\"{time}\"}}");
                rows.Add($"('{topic}',{id % 2},{offset},{isDeleted},{id},{x}::int,{y}::int,timestamp '{time}')");
            }
        }
        script.AppendLine($"CREATE OR REPLACE TABLE log AS FROM (VALUES {string.Join(',', rows)}) v(topic, p, o, gone, "
            + $"id, x, y, t);");
        return topics;

        string Small() => random.Next(8) is < 5 and var value ? $"{value}" : random.Next(2) == 0 ? "null" : "1";
    }

    private static string Oracle(string query, Positions at)
    {
        var inputs = at.Offsets.Select(
            it => $"{it.Key} AS MATERIALIZED (SELECT id, x, y, t FROM log WHERE topic = '{it.Key}' "
            + $"AND o < [{it.Value.GetValueOrDefault(0)}, {it.Value.GetValueOrDefault(1)}][p + 1] "
            + (it.Key is "a" or "b" ? "QUALIFY o = max(o) OVER (PARTITION BY id) AND NOT gone)" : ")"));
        var (e, f) = (Watermark("e"), Watermark("f"));
        return $"WITH {string.Join(", ", inputs)} SELECT * FROM ({query}) q;"
            .Replace("{e}", e).Replace("{ef}", $"least({e}, {f})");

        // The oracle derives each watermark from the records, so that a wrong one is found.
        static string Watermark(string topic) => $"(SELECT min(m) - INTERVAL 10 SECOND FROM (SELECT coalesce(max(t), "
            + $"timestamp '1900-01-01') AS m FROM range(2) r(p) LEFT JOIN {topic} s ON s.id % 2 = p GROUP BY p))";
    }

    [GeneratedRegex(@"\[\[(.*?)\|\|(.*?)\]\]")]
    private static partial Regex Dialects();
}
