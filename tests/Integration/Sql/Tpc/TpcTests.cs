using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Faults;
using Npgsql;

namespace Millrace.Integration.Sql.Tpc;

/// <summary>
/// The queries of TPC-H and TPC-DS as materialized views over captured tables. Each equals PostgreSQL's result and has
/// dropped nothing after the snapshot, after deletions, and after updates and insertions. <c>./dev tpc</c> runs this.
/// </summary>
public sealed partial class TpcTests(Servers servers)
{
    [Fact(Explicit = true)]
    public Task TpcH() => CompareAsync("h");

    [Fact(Explicit = true)]
    public Task TpcDs() => CompareAsync("ds");

    private async Task CompareAsync(string benchmark)
    {
        servers.Require();
        await using var database = await TpcDatabase.LoadAsync(servers.Postgres, benchmark);
        await using var captured = new CapturedTpc(servers.Postgres, database);
        await captured.StartAsync();
        var failures = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var answers = database.Queries.ToDictionary(query => query.Name, _ => new HashSet<string>());
        await EachQueryAsync("at its creation", async query =>
        {
            await captured.RunAsync(await QueryRows.CreateViewAsync(database.Connection, query));
            return await DifferenceAsync(query);
        });
        await database.DeleteSomeAsync();
        await captured.RunAsync("FLUSH");
        await EachQueryAsync("after deletions", DifferenceAsync);
        await database.UpdateAndInsertAsync();
        await captured.RunAsync("FLUSH");
        await EachQueryAsync("after updates", DifferenceAsync);

        var equal = answers.Where(it => !failures.ContainsKey(it.Key)).Select(it => it.Value).ToList();
        FaultRun.Report($"{equal.Count} of {answers.Count} views equal PostgreSQL; {equal.Count(it => it.Count > 1)} "
            + $"of them changed, and {equal.Count(it => it.SetEquals([""]))} never had a row");
        Assert.True(failures.Count == 0, string.Join('\n', failures.Values));

        async Task EachQueryAsync(string when, Func<TpcQuery, Task<string?>> check)
        {
            foreach (var query in database.Queries.Where(it => !failures.ContainsKey(it.Name)))
            {
                try
                {
                    if (await check(query) is { } difference)
                        failures[query.Name] = $"{query.Name} {when}: {difference}";
                }
                catch (PostgresException e)
                {
                    failures[query.Name] = $"{query.Name} {when}: {e.MessageText}";
                }
                if (failures.TryGetValue(query.Name, out var failure))
                    FaultRun.Report(failure);
            }
        }

        async Task<string?> DifferenceAsync(TpcQuery query)
        {
            var expected = await QueryRows.ReadAsync(database.Connection, query.Sql);
            var actual = await captured.RunAsync($"TABLE {query.Name}");
            answers[query.Name].Add(string.Join('\n', expected));
            if (await SqlClient.ReadAsync(captured.Server.Bootstrap, $"{query.Name}.dropped") is [var dropped, ..])
                return $"it dropped {System.Text.Encoding.UTF8.GetString(dropped.Value!)}";
            if (expected.SequenceEqual(actual) || await DiffersOnlyInTiesAsync(database, query, expected, actual))
                return null;
            return $"{actual.Count} rows for {expected.Count}; it has {actual.Except(expected).FirstOrDefault()}, "
                + $"and lacks {expected.Except(actual).FirstOrDefault()}";
        }
    }

    /// <summary>A LIMIT may choose any of the rows that tie with its last.</summary>
    private static async Task<bool> DiffersOnlyInTiesAsync(
        TpcDatabase database, TpcQuery query, List<string> expected, List<string> actual)
    {
        if (expected.Count != actual.Count || Limit().Match(query.Sql).Groups[1].Value != $"{expected.Count}")
            return false;
        var candidates = await QueryRows.ReadAsync(
            database.Connection, Limit().Replace(query.Sql, "FETCH FIRST $1 ROWS WITH TIES"));
        return actual.TrueForAll(candidates.Remove);
    }

    [GeneratedRegex(@"LIMIT\s+([0-9]+)\s*$", RegexOptions.IgnoreCase)]
    private static partial Regex Limit();
}
