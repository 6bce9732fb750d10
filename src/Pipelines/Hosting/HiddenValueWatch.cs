using System.Diagnostics;
using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Hosting;

/// <summary>
/// Keeps a run's warnings about leaks and withheld columns current. A migration lacks the foreign keys of hidden
/// columns, so this reads the source's definitions after each. It reads nothing for a reader that hides nothing.
/// </summary>
/// <param name="reader">As <see cref="HostedRun"/> has it.</param>
internal sealed class HiddenValueWatch(IConnectors connectors, string reader, string capture, RunProgress progress)
{
    /// <summary>A status has room for 100 findings of all kinds.</summary>
    private const int MaxFindings = 40;

    /// <summary>A burst of migrations keeps the source's catalog busy for at most a tenth of the time.</summary>
    private const int RestPerRead = 9;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500), RetryPause = TimeSpan.FromSeconds(10);

    private volatile Subject? _subject;
    private volatile bool _isDue;

    /// <summary>Takes a new session's rules, and returns the journal that it must read.</summary>
    /// <param name="source">The capture as the reader sees it.</param>
    public IJournal Watch(IJournal journal, ConnectorConfig source, PseudonymRules pseudonyms)
    {
        var hides = new TableSelection(source).HidesColumns || !pseudonyms.IsEmpty;
        _subject = hides ? new Subject(source, pseudonyms) : null;
        _isDue = true;
        return hides ? new FilteredJournal(journal, _ => NoticeAsync) : journal;
    }

    /// <param name="pipeline">The name in commands.</param>
    public async Task RunAsync(string pipeline, CancellationToken cancellation)
    {
        for (var copyAtMs = 0L; ; await SharedTicks.NextAsync(Tick, cancellation))
        {
            if (progress.Summary is not { Phase: RunPhase.Following } run)
                continue;
            var isAfterCopy = run.CopyBeganAtMs != copyAtMs; // A copy of all tables clears the findings.
            if (!(_isDue || isAfterCopy) || !IsNeeded())
                continue;
            _isDue = false;
            copyAtMs = run.CopyBeganAtMs;
            await Task.Delay(await ReportAsync(pipeline, cancellation), cancellation);
        }
    }

    /// <summary>Returns how long to rest.</summary>
    private async Task<TimeSpan> ReportAsync(string pipeline, CancellationToken cancellation)
    {
        var reading = Stopwatch.StartNew();
        try
        {
            var found = _subject is { } subject ? await FindAsync(subject, pipeline, cancellation) : [];
            if (progress.Summary.Findings.Where(IsOwn).Except(found.Select(progress.Worded)).ToList() is [_, ..] ended)
                progress.Forget(ended.Contains);
            found.ForEach(progress.Find);
            return reading.Elapsed * RestPerRead;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            progress.Note("retry", $"cannot search the source's definitions for hidden values: {e.Message}");
            _isDue = true;
            return RetryPause;
        }
    }

    private static bool IsOwn(Finding finding) =>
        finding.Name is LeakSurvey.Code or NewColumns.Withheld or NewColumns.NotWithheld;

    /// <summary>The run of a capture's topics speaks only for streams, because other readers have their own.</summary>
    private bool IsNeeded() => _subject is null || reader != capture
        || connectors.States.Select(it => connectors.Properties(it.Name))
            .Any(sink => TopicOptions.IsStream(sink) && TopicOptions.IsServedBy(capture, sink));

    private ValueTask<IReadOnlyList<JournalEntry>> NoticeAsync(
        IReadOnlyList<JournalEntry> entries, CancellationToken cancellation)
    {
        if (entries.Any(entry => entry is ChangeEntry { Migration: not null } or CommitEntry { HasNewState: true }))
            _isDue = true;
        return ValueTask.FromResult(entries);
    }

    private async Task<List<Finding>> FindAsync(Subject subject, string pipeline, CancellationToken cancellation)
    {
        var survey = new SourceSurvey(connectors.Plugins, subject.Source);
        var tables = await survey.TablesAsync(cancellation);
        var own = connectors.Properties(reader) ?? subject.Source.Given;
        List<string> accepted = [.. ConnectorConfig.Split(own.GetValueOrDefault(Finding.AcceptedProperty, ""))];
        var leaks = await new LeakSurvey(survey, subject.Pseudonyms) { Pipeline = pipeline }
            .CheckAsync(tables, accepted, cancellation);
        var withheld = tables.Select(it => it.Published.Creation?.Table).OfType<TableDefinition>()
            .SelectMany(table => NewColumns.FindingsOf(subject.Pseudonyms, table, pipeline));
        return [.. leaks.Concat(withheld).Take(MaxFindings)];
    }

    private sealed record Subject(ConnectorConfig Source, PseudonymRules Pseudonyms);
}
