using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Shared;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Integration.Sql;

/// <summary>
/// Runs ksqlDB's tutorials and query translation tests. Their licence keeps them out of this repository, so
/// KSQLDB_TUTORIALS and KSQLDB_TESTS name folders of *.sql and *.json. KSQLDB_EVERY=N takes each Nth test.
/// </summary>
public sealed partial class KsqlTrial(ITestOutputHelper output)
{
    private const string NoFiles = "ksqlDB's tutorials and tests are not given";

    /// <summary>Of the 1,188 tests that apply, 829 give their records. The others may be refused.</summary>
    private const int MinEqual = 829;

    /// <summary>The share that a sample of the tests must reach. That of all tests is 70 %.</summary>
    private const double MinShareOfSample = 0.6;

    [Fact(Explicit = true)]
    public async Task MostStatementsOfTheTutorialsRun()
    {
        var folder = Environment.GetEnvironmentVariable("KSQLDB_TUTORIALS");
        Assert.SkipWhen(folder is null, NoFiles);
        await using var server = await MillraceServer.Start();
        var (all, failed) = (0, 0);
        await using var sql = new SqlClient(server.Bootstrap, registry: $"http://{server.Http}");
        using var session = sql.Engine.OpenSession(new SqlCaller(null));
        foreach (var file in Directory.GetFiles(folder, "*.sql").Order(StringComparer.Ordinal))
        {
            var created = new Stack<string>();
            foreach (var statement in Comment().Replace(await File.ReadAllTextAsync(file, Token), "")
                .Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            {
                try
                {
                    all++;
                    var parsed = Parser.Parse(statement)[0];
                    var result = await session.ExecuteAsync(parsed, [], Token);
                    await result.Batches.Take(result.IsEndless ? 1 : int.MaxValue).ToListAsync(Token);
                    if (parsed is CreateStatement it)
                        created.Push($"DROP {it.Kind.Keywords()} IF EXISTS {it.Name} CASCADE");
                }
                catch (SqlException e)
                {
                    failed++;
                    output.WriteLine($"{Path.GetFileName(file)}: {e.Describe()}");
                }
            }

            await sql.RunAsync(string.Join(';', created));
        }

        output.WriteLine($"{all - failed} of {all} statements run");
        Assert.NotEqual(0, all);
        Assert.InRange(failed, 0, all / 4);
    }

    [Fact(Explicit = true)]
    public async Task TheQueryTranslationTestsGiveTheirRecords()
    {
        var folder = Environment.GetEnvironmentVariable("KSQLDB_TESTS");
        Assert.SkipWhen(folder is null, NoFiles);
        var every = int.Parse(Environment.GetEnvironmentVariable("KSQLDB_EVERY") ?? "1", null);
        var cases = Directory.GetFiles(folder, "*.json").Order(StringComparer.Ordinal).SelectMany(
            file => Read(file)["tests"]!.AsArray(), (file, test) => new KsqlCase(Path.GetFileName(file), test!));
        var results = new ConcurrentBag<string>();
        await Parallel.ForEachAsync(cases.Where(it => it.Applies).Where((_, i) => i % every == 0),
            new ParallelOptions { MaxDegreeOfParallelism = 6 }, async (it, _) =>
            {
                var result = await it.RunAsync();
                results.Add(result);
                if (result != KsqlCase.Equal)
                    output.WriteLine(result);
            });
        output.WriteLine(string.Join(", ", results.CountBy(result => result.Split(' ')[0])));
        Assert.DoesNotContain(results, result => result.Split(' ')[0] is KsqlCase.Differs or KsqlCase.Unreadable);
        var minEqual = every == 1 ? MinEqual : Math.Max(1, (int)(MinShareOfSample * results.Count));
        Assert.InRange(results.Count(result => result == KsqlCase.Equal), minEqual, int.MaxValue);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static JsonNode Read(string file) => JsonNode.Parse(File.ReadAllText(file), null,
        new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true })!;

    [GeneratedRegex("--.*")]
    private static partial Regex Comment();
}
