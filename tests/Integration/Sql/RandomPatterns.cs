namespace Millrace.Integration.Sql;

/// <summary>
/// Writes random queries with MATCH_RECOGNIZE that Flink accepts. At most one variable of a pattern can both take and
/// pass on a row, since Flink does not say which of two equally long matches it prefers.
/// </summary>
internal sealed class RandomPatterns(Random random)
{
    private const int Rows = 200;

    /// <summary>Defines and fills the stream. Its last row only advances the watermark.</summary>
    public string Stream()
    {
        var rows = Enumerable.Range(0, Rows).Select(i =>
            $"({i}, {random.Next(2)}, {Pick("0", "1", "2", "3", "4", "NULL")}, "
            + $"timestamp '2024-01-01' + INTERVAL '{i / 2} seconds')");
        return "CREATE STREAM s (id int, k int, v int, at timestamp(3), WATERMARK FOR at AS at - INTERVAL '1' SECOND) "
            + $"WITH (idle_timeout = 0); INSERT INTO s VALUES {string.Join(", ", rows)}, (0, 9, 0, '2030-01-01')";
    }

    public string Query(int number)
    {
        var names = "abcd"[..random.Next(2, 5)].Select(letter => $"{letter}").ToArray();
        var branching = random.Next(names.Length);
        var quantifiers = new List<string>();
        for (var i = 0; i < names.Length; i++)
        {
            var followsGreedy = i > 0 && quantifiers[^1] is "+" or "*" or "{2,}" or "{1,3}" or "{,2}";
            var canBeEmpty = !followsGreedy && i != names.Length - 1;
            string[] greedy = i == names.Length - 1 ? [] : ["+", "{2,}", "{1,3}", .. Either(canBeEmpty, "*", "{,2}")];
            quantifiers.Add(i == branching ? Pick(["", "+?", "{2,3}?", .. Either(canBeEmpty, "?", "*?")])
                : Pick(["", "", "{2}", .. greedy]));
        }

        // The last variable has a row, and it is not the first if the first variable has one too.
        var isFirstRequired = quantifiers[0] is not ("*" or "{,2}" or "?" or "*?");
        var skip = Pick(["", "AFTER MATCH SKIP TO NEXT ROW", "AFTER MATCH SKIP PAST LAST ROW",
            .. Either(isFirstRequired, $"AFTER MATCH SKIP TO FIRST {names[^1]}", $"AFTER MATCH SKIP TO {names[^1]}")]);
        var measures = $"{Pick(names)}.id AS latest, FIRST({Pick(names)}.id + 1, 1) AS other, "
            + $"sum({Pick(names)}.v) AS total, count(*) AS n, MATCH_ROWTIME() AS at";

        // Such a start often has several matches while an earlier one is open, and Flink then returns any of them.
        if (quantifiers[0] == "*?")
            measures = "0 AS latest, 0 AS other, 0::bigint AS total, 0::bigint AS n, FIRST(at) AS at";
        return $"SELECT {number} AS p, * FROM s MATCH_RECOGNIZE (PARTITION BY k ORDER BY at, id DESC MEASURES "
            + $"FIRST(id) AS head, {measures} {skip} "
            + $"PATTERN ({string.Join(' ', names.Zip(quantifiers, string.Concat))}) "
            + $"{Pick("", "WITHIN INTERVAL '4' SECOND")} "
            + $"DEFINE {string.Join(", ", names.Select(name => $"{name} AS {Condition(name, Pick(names))}"))}) m";
    }

    private static string[] Either(bool isAllowed, params string[] choices) => isAllowed ? choices : [];

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

    private string Condition(string own, string other) => Pick(
        $"{own}.v < 3", "v > 1", "v IS DISTINCT FROM 2", $"v >= coalesce({other}.v, 1)",
        $"LAST({own}.v, 1) IS NULL OR {own}.v > LAST({own}.v, 1)", "v <> coalesce(LAST(v, 1), 0)",
        $"sum({own}.v) < 5", $"count({other}.v) < 3 AND v > 0", $"v <= coalesce(FIRST({other}.v), 3)", "max(v) < 4");
}
