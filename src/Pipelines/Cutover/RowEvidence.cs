using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Verifying;

namespace Millrace.Pipelines.Cutover;

/// <summary>
/// Shows that the target's rows are equal once the writers have stopped, without reading the large tables then.
/// 1. All tables are compared while the application writes.
/// 2. From before that comparison on, each change of a large table is read back, and the target watches the table
///    for other writers.
/// 3. The pause compares the small tables again, and each large one about which 2 leaves a doubt.
/// </summary>
internal sealed class RowEvidence : IAsyncDisposable
{
    /// <summary>How many rows the pause compares in any case, and how many each table's queries count for.</summary>
    private const long RowsInPause = 50_000, RowsPerTable = 250;

    /// <summary>The name with which a user says that only the pipeline writes the target.</summary>
    private const string OtherWriters = "other-writers";

    private readonly OpenPipeline _pipeline;
    private readonly CutoverReport _report;
    private readonly List<JournalTable> _large = [];
    private readonly RecentChanges _changes;
    private ITargetWatch? _watch;

    /// <param name="tables">None if the writers have stopped already.</param>
    /// <param name="start">A position that the target has.</param>
    public RowEvidence(
        OpenPipeline pipeline, CutoverReport report, IEnumerable<ViewTable> tables, JournalPosition start)
    {
        (_pipeline, _report) = (pipeline, report);
        var rows = 0L;
        foreach (var table in tables.OrderBy(table => table.EstimatedRows))
        {
            rows += table.EstimatedRows + RowsPerTable;
            if (rows > RowsInPause)
                _large.Add(table.Names);
        }
        _changes = new RecentChanges(pipeline, _large.Select(table => table.FullName).ToHashSet());
        Writes = new SourceWrites(pipeline, start, _changes);
    }

    public SourceWrites Writes { get; }

    /// <summary>Also removes the watch that a killed cutover has left.</summary>
    public async Task WatchAsync(CancellationToken cancellation)
    {
        var context = _pipeline.Context with { Found = _report.AddWarning };
        _watch ??= (_pipeline.Sink as ICutoverTarget)?.NewWatch(context, _large);
        if (_watch is not null)
            await _watch.StartAsync(cancellation);
    }

    /// <summary>The long comparison. Returns whether no row differs.</summary>
    public async Task<bool> CompareAsync(CancellationToken cancellation)
    {
        var verdict = await VerifyAsync(only: null, cancellation);
        _report.Add(verdict.Brief);
        if (!verdict.IsEqual || _large.Count == 0)
            return verdict.IsEqual;
        await Writes.CountAsync(cancellation);
        return await CompareAgainAsync(_changes.TakeUnchecked(), cancellation);
    }

    /// <summary>Once the target has all changes of a quiet source: ends the watch, and returns the same.</summary>
    public async Task<bool> ConfirmAsync(Func<string, Task> notify, CancellationToken cancellation)
    {
        var writers = _watch is null ? [] : await _watch.EndAsync(cancellation);
        var large = _large.ConvertAll(table => table.FullName);
        var seen = large.ToLookup(table => writers.GetValueOrDefault(table) switch
        {
            TableWriters.Some => _changes.HasChanged(table) ? TableWriters.Unknown : TableWriters.Others,
            var known => known,
        });
        var doubtful = seen[TableWriters.Others].Union(_changes.Suspected).Union(_changes.TakeUnchecked()).ToList();
        if (doubtful.Count > 0)
            await notify($"Comparing {NameList.Of(doubtful)} again, for changes that no key could confirm.");
        var unwatched = _report.Accepts(OtherWriters) ? [] : seen[TableWriters.Unknown].Except(doubtful).ToList();
        if (unwatched.Count > 0)
            await notify($"Comparing {NameList.Of(unwatched)} again: the target cannot show whether others have "
                + $"written them. If only the pipeline can, --accept {OtherWriters} spares the pause this.");
        var small = _pipeline.Reports.Run.Tables.Select(table => table.Name).Except(large);
        return await CompareAgainAsync([.. small, .. doubtful, .. unwatched], cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await Writes.DisposeAsync();
        await using (_watch)
            await _changes.DisposeAsync();
    }

    private async Task<bool> CompareAgainAsync(List<string> tables, CancellationToken cancellation)
    {
        if (tables.Count == 0 || await VerifyAsync([.. tables], cancellation) is not { IsEqual: false } verdict)
            return true;
        _report.Add(verdict.Brief);
        return false;
    }

    private Task<PipelineVerdict> VerifyAsync(HashSet<string>? only, CancellationToken cancellation) =>
        new PipelineVerification(_pipeline.Connectors, _pipeline.Name)
        {
            Only = only,
            Accepts = finding => _report.Accepts(finding) || _pipeline.Stored.Definition.Accept.Any(finding.IsNamedBy),
        }.RunAsync(repairs: false, cancellation);
}
