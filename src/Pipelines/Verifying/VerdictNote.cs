using System.Collections.Immutable;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Verifying;

/// <summary>The note in which a whole comparison on any node hands its verdicts to the pipeline's run.</summary>
/// <param name="Id">The run reports it once it has taken them.</param>
internal sealed record VerdictNote(Guid Id, IReadOnlyList<TableVerdict> Tables)
{
    private const string Name = "verdicts";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15), Poll = TimeSpan.FromMilliseconds(50);

    public static async Task<VerdictNote?> ReadAsync(ITargetNotes notes, CancellationToken cancellation) =>
        await notes.ReadAsync(Name, cancellation) is { } json ? StoredJson.Read<VerdictNote>(json) : null;

    /// <summary>Whether a run has findings that a comparison can end.</summary>
    public static bool HasFindings(RunReport run) =>
        run.Findings.Any(it => TableCheck.IsOfComparison(it) || TableCheck.IsSuspicion(it));

    /// <summary>Returns once the status has the findings of the passes, of which the later ones count.</summary>
    public static async Task SendAsync(
        IReadOnlyList<VerificationPass> passes, bool reportsDifferences, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        var (connectors, name) = (passes[0].Connectors, passes[0].Config.Name);
        using var state = new StateTopic(passes[0].Capture, connectors.BootstrapServers);
        var notes = state.NotesOf(name);
        var exemptions = await Exemptions.ReadAsync(passes[0], notes, timeout.Token);
        reportsDifferences &= !await Exemptions.IsCutOverAsync(notes, timeout.Token);
        var run = Reports().Run;
        var known = run.Tables.Select(table => table.Name).ToHashSet();
        var verdicts = from pass in passes.Reverse()
                       from table in pass.Tables
                       where known.Contains(table.Key) && !pass.Unlogged.Contains(table.Key)
                       select VerdictOf(pass, table.Key, table.Value, exemptions, reportsDifferences);
        var note = new VerdictNote(Guid.NewGuid(), [.. verdicts.DistinctBy(verdict => verdict.Table)]);
        await notes.WriteAsync(Name, StoredJson.Write(note), timeout.Token);
        var mayChangeFindings =
            HasFindings(run) || note.Tables.Any(it => it.Differs == true || it.HasExtraRows == true);
        while (mayChangeFindings && Reports() is { State: not PipelineStatus.Paused } now
            && now.Run.VerdictId != note.Id)
            await Task.Delay(Poll, timeout.Token);

        PipelineReports Reports() => new PipelineStates(connectors).ReportsOf(name);
    }

    /// <summary>A stream's status takes no differences, so this stores only the tables that were equal.</summary>
    public static async Task SendOfStreamAsync(IReadOnlyList<VerificationPass> passes, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(Timeout);
        var equal = from pass in passes
                    from table in pass.Tables
                    where table.Value.Wrong == 0
                    let copiedAtMs = pass.Start.CheckOf(table.Key).CopiedAtMs
                    select new TableVerdict(table.Key, copiedAtMs, pass.BeganAtMs, pass.EndedAtMs) { Differs = false };
        var note = new VerdictNote(Guid.NewGuid(), [.. equal.DistinctBy(verdict => verdict.Table)]);
        using var state = new StateTopic(passes[0].Capture, passes[0].Connectors.BootstrapServers);
        await state.NotesOf(passes[0].Config.Name).WriteAsync(Name, StoredJson.Write(note), timeout.Token);
    }

    /// <summary>What <see cref="SendOfStreamAsync"/> has last stored, as a report has it.</summary>
    public static async Task<ImmutableDictionary<string, TableCheck>> ChecksOfStreamAsync(
        ITargetNotes notes, CancellationToken cancellation) =>
        ((await ReadAsync(notes, cancellation))?.Tables ?? [])
        .ToImmutableDictionary(it => it.Table, it => new TableCheck { EqualAtMs = it.BeganAtMs });

    private static TableVerdict VerdictOf(
        VerificationPass pass, string table, TableResult result, Exemptions exemptions, bool reportsDifferences)
    {
        var mayDiffer = !reportsDifferences || exemptions.Of(table) is not null;
        return new TableVerdict(table, pass.Start.CheckOf(table).CopiedAtMs, pass.BeganAtMs, pass.EndedAtMs)
        {
            Differs = Judge(result.Differs),
            HasExtraRows = exemptions.KeepsRows(table) ? false : Judge(result.HasExtraRows),
            RewoundAtMs = pass.Start.RewoundAtMs,
            Counts = result.Wrong > 0 ? result.Summary(isOfSource: true) : null,
        };

        bool? Judge(bool isFound) => isFound ? (mayDiffer ? null : true) : result.Problems > 0 ? null : false;
    }
}
