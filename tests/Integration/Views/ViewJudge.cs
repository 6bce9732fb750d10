using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Integration.Apps.Databases;

namespace Millrace.Integration.Views;

/// <summary>From the best to the worst.</summary>
internal enum Verdict
{
    Equal,

    /// <summary>Equal but for what PostgreSQL itself changes with the time or with the order of stored rows.</summary>
    EqualWhereDetermined,

    /// <summary>PostgreSQL fails on the generated rows.</summary>
    NotJudged,
    Different,
    Refused,
}

internal sealed record Judgement(Verdict Verdict, int Rows = 0, string Detail = "");

/// <summary>Compares views through the driver. JSON counts by its value, and a fraction by twelve digits.</summary>
internal sealed partial class ViewJudge(AppDatabase database, List<AppTable> tables, Session millrace)
{
    private const int Shuffles = 8, MaxShown = 300;

    /// <summary>A view that fails stays without rows, and so fails its readers.</summary>
    private const string Refresh = """
        DO $$ DECLARE stored regclass; BEGIN
        FOR stored IN SELECT oid FROM pg_class WHERE relkind = 'm' ORDER BY oid LOOP
            BEGIN EXECUTE format('REFRESH MATERIALIZED VIEW %s', stored);
            EXCEPTION WHEN OTHERS THEN EXECUTE format('REFRESH MATERIALIZED VIEW %s WITH NO DATA', stored); END;
        END LOOP; END $$
        """;

    public async Task<Dictionary<string, Judgement>> JudgeAsync(IEnumerable<string> views)
    {
        await database.Admin.QueryAsync($"SET jit = off; {Refresh}");
        await millrace.QueryAsync("FLUSH");
        var judgements = new Dictionary<string, Judgement>();
        foreach (var view in views)
            judgements[view] = await JudgeAsync($"SELECT * FROM {view}");
        return judgements;
    }

    private static List<string> Lines(Effect result, IEnumerable<Func<string?[], string>> cells) =>
        [.. result.Rows.Select(row => string.Join('|', cells.Select(cell => cell(row)))).Order(StringComparer.Ordinal)];

    private static string Normal(string? text) => Fraction().Replace(AsJson(text ?? "NULL"),
        it => double.Parse(it.Value, CultureInfo.InvariantCulture).ToString("G12", CultureInfo.InvariantCulture));

    private static string AsJson(string text)
    {
        try
        {
            return text is ['{' or '[', ..] ? Sorted(JsonElement.Parse(text)) : text;
        }
        catch (JsonException)
        {
            return text;
        }

        static string Sorted(JsonElement json) => json.ValueKind switch
        {
            JsonValueKind.Array => $"[{string.Join(',', json.EnumerateArray().Select(Sorted))}]",
            JsonValueKind.Object => "{" + string.Join(',',
                json.EnumerateObject().Select(it => $"{it.Name}:{Sorted(it.Value)}")
                    .Order(StringComparer.Ordinal)) + "}",
            _ => json.GetRawText(),
        };
    }

    private async Task<Judgement> JudgeAsync(string query)
    {
        var expected = await database.Admin.TryAsync(query);
        var actual = await millrace.TryAsync(query);
        if ((expected.Error ?? actual.Error) is { } error)
            return new(expected.Error is null ? Verdict.Different : Verdict.NotJudged, Detail: error.Message);
        var width = expected.Rows.Concat(actual.Rows).Max(row => (int?)row.Length) ?? 0;
        List<Func<string?[], string>> cells =
            [.. Enumerable.Range(0, width).Select(i => new Func<string?[], string>(row => Normal(row[i])))];
        var count = expected.Rows.Count;
        if (Agrees(actual, cells))
            return new(Verdict.Equal, count);
        var variants = await VariantsAsync(query);
        var determined = new List<Func<string?[], string>>();
        foreach (var cell in cells)
        {
            Func<string?[], string>[] forms = [cell, row => string.Concat(cell(row).Order())];
            if (Array.Find(forms, it => variants.TrueForAll(other => Agrees(other, [.. determined, it]))) is { } form)
                determined.Add(form);
        }
        if (Agrees(actual, determined) || variants.Exists(it => Lines(it, cells).SequenceEqual(Lines(actual, cells))))
            return new(
                Verdict.EqualWhereDetermined, count, $"{cells.Except(determined).Count()} of {width} columns vary");
        var wrong = cells.FindIndex(cell => determined.Contains(cell) && !Agrees(actual, [cell]));
        return new(Verdict.Different, count,
            $"{actual.Rows.Count} rows; column {wrong + 1} has {Only(actual, expected)}, not {Only(expected, actual)}");

        bool Agrees(Effect other, List<Func<string?[], string>> some) =>
            Lines(other, some).SequenceEqual(Lines(expected, some));

        string Only(Effect one, Effect other) => string.Concat(string.Join("; ",
            Lines(one, wrong < 0 ? cells : [cells[wrong]]).Except(Lines(other, wrong < 0 ? cells : [cells[wrong]])))
            .Take(MaxShown));
    }

    /// <summary>PostgreSQL's results for the same rows in other places of their tables.</summary>
    private async Task<List<Effect>> VariantsAsync(string query)
    {
        var variants = new List<Effect>();
        for (var i = 0; i < Shuffles; i++)
        {
            var moves =
                from table in tables
                let columns = string.Join(", ",
                    table.Columns.Where(it => !it.IsGenerated).Select(it => database.Quote(it.Name)))
                select $"WITH gone AS (DELETE FROM ONLY {table.Sql} RETURNING *) INSERT INTO {table.Sql} ({columns}) "
                    + $"OVERRIDING SYSTEM VALUE SELECT {columns} FROM gone ORDER BY md5(gone::text || {i}); ";
            await database.Admin.QueryAsync(
                $"BEGIN; SET LOCAL enable_indexscan = off; {string.Concat(moves)}{Refresh}");
            variants.Add(await database.Admin.TryAsync(query));
            await database.Admin.QueryAsync("ROLLBACK");
        }
        return variants.FindAll(it => it.Error is null);
    }

    [GeneratedRegex(@"(?<![\w.:])\d+\.\d+(?![\w.])")]
    private static partial Regex Fraction();
}
