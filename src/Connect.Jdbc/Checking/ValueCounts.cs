using System.Diagnostics;
using System.Globalization;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Rules.Casts.Syntax;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>Counts refused values in a source, with one query for each table and within a time. Single use.</summary>
/// <param name="dialect">The source's.</param>
internal sealed class ValueCounts(CastSurvey survey, SqlDialect dialect)
{
    private const int MaxRows = 100_000;
    private const int QuerySeconds = 5, TotalSeconds = 15;

    private readonly Stopwatch _time = new();
    private readonly List<(ValueProbe Probe, string Place)> _refused = [];
    private readonly List<string> _partial = [];
    private string? _failure;

    private string Settings => ChecksumSql.Of(dialect).Settings + dialect.Product switch
    {
        TypeMapping.Postgres => $"; {TextSettings.Local(("statement_timeout", $"{QuerySeconds}s"))}",
        TypeMapping.MariaDb => $", max_statement_time = {QuerySeconds}",
        _ => $", max_execution_time = {QuerySeconds * 1000}",
    };

    public async Task CountAsync(
        DescribedTable table, List<(string Column, ValueProbe Probe)> probes, CancellationToken cancellation)
    {
        if (probes.Count == 0)
            return;
        var names = table.Table.Names;
        var flags = probes.Select((it, at) => $"CASE WHEN {it.Probe.Condition} THEN 1 END AS c{at}");
        var counts = await QueryAsync($"SELECT {string.Concat(probes.Select((_, at) => $"COUNT(c{at}), "))}COUNT(*) "
            + $"FROM (SELECT {string.Join(", ", flags)} FROM {dialect.Quote(new TableName(names.Schema, names.Name))} "
            + $"WHERE {survey.FilterOf(table) ?? "TRUE"} LIMIT {MaxRows}) probed", cancellation);
        var isWhole = counts is [.., < MaxRows];
        if (!isWhole)
            _partial.Add(names.FullName);
        foreach (var ((column, probe), count) in probes.Zip(counts).Where(it => it.Second > 0))
            _refused.Add((probe, $"{(isWhole ? "" : "at least ")}{count} in {names.FullName}.{column}"));
    }

    public IEnumerable<Finding> Findings()
    {
        foreach (var same in _refused.GroupBy(it => (it.Probe.Values, it.Probe.Option), it => it.Place))
            yield return new("values_refused", $"the target would refuse {same.Key.Values}: {NameList.Of(same)}",
                same.Key.Option is { } option ? $"correct them in the source, or give {option}"
                : "correct them in the source, or leave their table out with --exclude");
        if (_partial.Count > 0)
            yield return new("values_not_counted", $"the search for refused values ends after {MaxRows} rows of "
                + $"a table and {TotalSeconds} s in all, and has not read all of {NameList.Of(_partial)}"
                + (_failure is null ? "" : $" ({_failure})"),
                "none is needed: such a value stops the pipeline, which then names the rule for it")
            { Severity = Severity.Hint };
    }

    /// <summary>Returns no counts after the time, or after a failure. Other checks say what the source lacks.</summary>
    private async Task<List<long>> QueryAsync(string sql, CancellationToken cancellation)
    {
        var couldNotOpen = !_time.IsRunning && _failure is not null;
        if (couldNotOpen || _time.Elapsed.TotalSeconds >= TotalSeconds)
            return [];
        try
        {
            if (!_time.IsRunning)
                await survey.Source.OpenAsync(cancellation);
            _time.Start();
            var rows = await survey.Source.QueryAsync(Settings, sql, cancellation);
            return [.. rows[0].Select(count => long.Parse($"{count}", CultureInfo.InvariantCulture))];
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            _failure = e.Message.Split('\n')[0];
            return [];
        }
    }
}
