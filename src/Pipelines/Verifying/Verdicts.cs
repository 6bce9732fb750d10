using Millrace.Connect;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Verifying;

/// <summary>What one comparison has shown of one table. A member that is null is not known.</summary>
/// <param name="CopiedAtMs">The table's <see cref="TableCheck.CopiedAtMs"/> when the comparison began.</param>
internal sealed record TableVerdict(string Table, long CopiedAtMs, long BeganAtMs, long EndedAtMs)
{
    /// <summary>Whether the target lacks a row or column of the source, or has other values.</summary>
    public bool? Differs { get; init; }

    public bool? HasExtraRows { get; init; }

    /// <summary>The run's <see cref="RunReport.RewoundAtMs"/> when a whole comparison began.</summary>
    public long? RewoundAtMs { get; init; }

    /// <summary>For the log, how many rows a whole comparison has found wrong. It has no key or value.</summary>
    public string? Counts { get; init; }
}

/// <summary>
/// Turns the verdicts of all comparisons into a run's findings. Thread-safe. Invariants:
/// 1. A verdict counts only if its table was not copied, nor the target rewound, since its comparison began.
/// 2. A finding ends only by a comparison that began after its cause was last seen.
/// </summary>
/// <param name="accepted">Returns the names of the findings that the user has accepted.</param>
internal sealed class Verdicts(RunProgress progress, string pipeline, Func<IEnumerable<string>> accepted)
{
    private readonly Lock _lock = new();

    /// <summary>Whether rows that only the target has are just a warning, unless their table is suspected.</summary>
    public bool WarnsOfExtraRows { get; init; }

    public bool IsReported(string code, string table) =>
        progress.Summary.Findings.Any(it => it.Name == code && it.Table == table);

    public bool AcceptsExtraRows(string table) => ExtraRowsOf(table).Accepting(accepted()).IsAccepted;

    /// <summary>The tables with a difference that the user has not accepted.</summary>
    public List<string> WrongTables() =>
    [
        .. progress.Summary.Findings.Where(TableCheck.IsOfComparison).Where(it => it.Accepting(accepted()).IsUnhealthy)
            .Select(it => it.Table).OfType<string>().Distinct(),
    ];

    public void Take(TableVerdict verdict)
    {
        lock (_lock)
        {
            var (table, check) = (verdict.Table, progress.Summary.CheckOf(verdict.Table));
            if (check.CopiedAtMs != verdict.CopiedAtMs || verdict.RewoundAtMs < progress.Summary.RewoundAtMs)
                return;
            if (verdict.HasExtraRows == true)
                Report(JudgeExtraRows(table, check), verdict.Counts, it => it with { ExtraAtMs = verdict.EndedAtMs });
            else if (verdict.HasExtraRows == false && verdict.BeganAtMs >= check.ExtraAtMs)
                End(table, it => it.Name == TableCheck.ExtraRows);
            if (verdict.Differs == true)
                Report(DifferenceOf(table), verdict.Counts, it => it with { DiffersAtMs = verdict.EndedAtMs });
            else if (verdict.Differs == false && verdict.BeganAtMs >= check.DiffersAtMs)
                TakeEqual(verdict, check);
        }
    }

    /// <summary>Ends the steady comparison's pass over a table, whether or not it has had a result.</summary>
    /// <param name="notCompared">See <see cref="PipelineTable.NotCompared"/>.</param>
    public void EndPass(string table, long beganAtMs, string? notCompared) => progress.Check([table], it => it with
    {
        NotCompared = notCompared,
        SuspectedAtMs = beganAtMs >= it.SuspectedAtMs || IsReported(TableCheck.Differs, table) ? 0 : it.SuspectedAtMs,
    });

    /// <summary>For a table that cannot be compared: if its copy may have doubled rows, only the user can rule that
    /// out.</summary>
    public void GiveUp(string table) => progress.Update(report => report with
    {
        Findings = [.. report.Findings.Select(
            it => it.Name == TableCaveats.Overlap && it.Table == table ? it with { IsWrong = true } : it)],
    });

    private void TakeEqual(TableVerdict verdict, TableCheck check)
    {
        var table = verdict.Table;
        var isAfterSuspicion = verdict.BeganAtMs >= check.SuspectedAtMs;
        End(table, it => it.Name == TableCheck.Differs || (isAfterSuspicion && TableCheck.IsSuspicion(it)));
        if (!isAfterSuspicion || (IsReported(TableCheck.ExtraRows, table) && !AcceptsExtraRows(table)))
            return;
        progress.Check([table], it => it with
        {
            EqualAtMs = Math.Max(it.EqualAtMs, verdict.BeganAtMs),
            SuspectedAtMs = verdict.BeganAtMs >= it.SuspectedAtMs ? 0 : it.SuspectedAtMs,
            IsRepairRequested = false,
        });
    }

    private void Report(Finding finding, string? counts, Func<TableCheck, TableCheck> change)
    {
        var table = finding.Table ?? "";
        progress.Check([table], change);
        if (finding.IsWrong)
            End(table, it => it.Name == finding.Name && !it.IsWrong);
        if (IsReported(finding.Name, table))
            return;
        progress.Find(finding);
        progress.Note("verification", finding.Problem, level: null);
        if (counts is not null)
            progress.Note("verification", $"compared {counts}");
    }

    /// <summary>The event has the report stored at once, so that the finding does not return after a crash.</summary>
    private void End(string table, Func<Finding, bool> isOutdated)
    {
        var ended = progress.Summary.Findings.Where(it => it.Table == table && isOutdated(it)).ToList();
        if (ended.Count == 0)
            return;
        progress.Forget(ended.Contains);
        if (ended.Exists(it => it.IsWrong))
            progress.Note("verification", $"a comparison no longer finds that difference in {table}");
    }

    /// <summary>Only a wrong result can be accepted, and in a suspected table the rows are probably no user's.
    /// </summary>
    private Finding JudgeExtraRows(string table, TableCheck check) => ExtraRowsOf(table) with
    {
        IsWrong = !WarnsOfExtraRows || AcceptsExtraRows(table) || check.SuspectedAtMs > 0,
    };

    private Finding DifferenceOf(string table) => Finding.Wrong(TableCheck.Differs, table,
        $"a comparison has found that {table} in the target differs from the source",
        "run " + Remedy.Resync(pipeline, table) + ", which also deletes the rows that only the target has, and keep "
        + "others from changing the target's rows");

    private Finding ExtraRowsOf(string table) => Finding.Wrong(TableCheck.ExtraRows, table,
        $"a comparison has found rows of {table} that only the target has",
        "to delete them, run " + Remedy.Repair(pipeline) + ". If they are yours, run "
        + Remedy.Alter(pipeline, "--accept", $"{TableCheck.ExtraRows}:{CommandOption.PatternOf(table)}"));
}
