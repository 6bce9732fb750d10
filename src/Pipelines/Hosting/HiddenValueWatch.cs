using System.Diagnostics;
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
    private int _isDue;

    /// <summary>Takes a new session's rules, and returns the journal that it must read.</summary>
    /// <param name="source">The capture as the reader sees it.</param>
    public IJournal Watch(IJournal journal, ConnectorConfig source, PseudonymRules pseudonyms)
    {
        var hides = new TableSelection(source).HidesColumns || !pseudonyms.IsEmpty;
        _subject = hides ? new Subject(source, pseudonyms) : null;
        Volatile.Write(ref _isDue, 1);
        return hides ? new FilteredJournal(journal, _ => NoticeAsync) : journal;
    }

    /// <param name="pipeline">The name in commands.</param>
    public async Task RunAsync(string pipeline, CancellationToken cancellation)
    {
        for (List<Finding> found = []; ; await Task.Delay(Tick, cancellation))
        {
            var rest = TimeSpan.Zero;
            if (progress.Summary.Phase == RunPhase.Following && IsNeeded() && Interlocked.Exchange(ref _isDue, 0) == 1)
            {
                var reading = Stopwatch.StartNew();
                try
                {
                    found = _subject is { } subject ? await FindAsync(subject, pipeline, cancellation) : [];
                    progress.Forget(it => IsOwn(it) && !found.Select(progress.Worded).Contains(it));
                    rest = reading.Elapsed * RestPerRead;
                }
                catch (Exception) when (!cancellation.IsCancellationRequested) // The run reports a lost source.
                {
                    Volatile.Write(ref _isDue, 1);
                    rest = RetryPause;
                }
            }

            found.ForEach(progress.Find); // A copy of all tables clears the findings.
            await Task.Delay(rest, cancellation);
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
            Volatile.Write(ref _isDue, 1);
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
