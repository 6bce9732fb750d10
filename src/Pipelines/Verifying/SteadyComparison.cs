using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Repairs;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Verifying;

/// <summary>
/// Compares a pipeline's tables round after round in a small share of the time, and suspected ones at once in a larger
/// share. Owned by one task. Invariants:
/// 1. It reads only while the pipeline follows and has had no cutover, and has no session between its turns.
/// 2. It requests a table's copy at most once until that table is shown equal.
/// </summary>
internal sealed class SteadyComparison(
    IConnectors connectors, ConnectorConfig config, RunProgress progress, Verdicts verdicts)
{
    private const double SuspicionShare = 0.1, MaxLagSeconds = 10;
    private const int MaxTablesOfTurn = 50;

    /// <summary>After this time a suspected table has only the steady share, however large it is.</summary>
    private const long MaxUrgentMs = 10 * TimeSpan.MillisecondsPerMinute;

    /// <summary>Ends a turn whose connection is frozen.</summary>
    private static readonly TimeSpan TurnTimeout = TimeSpan.FromSeconds(60);

    /// <summary>It is read at once, so that an invalid value fails the task. Nobody sees a step's errors.</summary>
    private readonly CompareMode? _chosen = new PipelineSettings(config.Given).Compare;
    private readonly PipelineSettings _settings = new(config.Given);
    private readonly double _share = new PipelineSettings(config.Given).CompareShare;
    private ComparisonCursor? _cursor;
    private string? _stored;
    private string? _lastSuspect;
    private bool _hasReconnected;

    /// <summary>Its clock starts when the pipeline first follows.</summary>
    private ComparisonPace Steady => field ??= NewSteadyPace();

    private ComparisonPace Urgent => field ??= new(progress.Time, Math.Max(SuspicionShare, _share));

    /// <summary>A minute with the default share.</summary>
    private TimeSpan RoundRest => TimeSpan.FromSeconds(0.3 / _share);

    private TimeSpan ShortRest => RoundRest / 6;

    private TargetLimits Limits =>
        field ??= connectors.Plugins.TargetOf(config.Given[PipelineSettings.ToProperty]).Limits;

    private ComparisonCursor Cursor => _cursor ?? throw new InvalidOperationException("the cursor is not read");

    private PipelineReports Reports => new PipelineStates(connectors).ReportsOf(config.Name);

    /// <summary>Called once a second from the time when the run has its stored report.</summary>
    public async Task StepAsync(ITargetNotes notes, CancellationToken cancellation)
    {
        var mode = _chosen ?? _settings.CompareFor(Limits);
        if (mode == CompareMode.Off)
            return;
        var state = Reports.State;
        _hasReconnected |= state == PipelineStatus.Retrying && progress.Summary.HasCopied;
        if (state != PipelineStatus.Following || progress.Summary.LagSecondsAt(progress.NowMs) > MaxLagSeconds)
            return;
        if (_cursor is null)
        {
            _stored = await notes.ReadAsync(ComparisonCursor.Note, cancellation);
            _cursor = _stored is null ? new() : StoredJson.Read<ComparisonCursor>(_stored);
            _hasReconnected |= _cursor.SourceSeenAtMs > 0;
        }
        var repairs = mode == CompareMode.Repair && Unrepaired().Count > 0;
        var isSteadyDue = Steady.IsDue;
        var isUrgentDue = Urgent.IsDue && progress.Summary.Checks.Values.Any(IsUrgent);
        if (!(repairs || isSteadyDue || isUrgentDue || _hasReconnected)
            || await Exemptions.IsCutOverAsync(notes, cancellation))
            return;
        if (repairs)
        {
            await RepairAsync(cancellation);
            return;
        }
        if (isSteadyDue || _hasReconnected)
            await SuspectRestartAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (isUrgentDue)
            await CompareSuspectsAsync(notes, cancellation);
        if (isSteadyDue)
            await CompareNextAsync(notes, cancellation);
        if (StoredJson.Write(Cursor) is var json && json != _stored)
            await notes.WriteAsync(ComparisonCursor.Note, _stored = json, cancellation);
    }

    private static IEnumerable<string> After(IEnumerable<string> tables, string? last) =>
        tables.Where(table => string.CompareOrdinal(table, last) > 0);

    private ComparisonPace NewSteadyPace()
    {
        var pace = new ComparisonPace(progress.Time, _share);
        pace.Rest(ShortRest);
        return pace;
    }

    private List<string> Followed() =>
        [.. Reports.Status.Tables.Where(it => it.State == PipelineStatus.Following).Select(it => it.Name)];

    /// <summary>A copy can take in further tables, so none is requested while any has rows of the user's.</summary>
    private List<string> Unrepaired() =>
        verdicts.WrongTables().FindAll(table => !progress.Summary.CheckOf(table).IsRepairRequested) is [_, ..] tables
        && !Followed().Exists(verdicts.AcceptsExtraRows) ? tables : [];

    private bool IsUrgent(TableCheck check) => check.SuspectedAtMs > progress.NowMs - MaxUrgentMs;

    /// <summary>A server that has restarted may have run without its log in between.</summary>
    private async Task SuspectRestartAsync(CancellationToken cancellation)
    {
        _hasReconnected = false;
        var pass = await NewPassAsync(cancellation);
        if (!connectors.Plugins.SourceOf(pass.Capture).MayRunWithoutLog)
            return;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(TurnTimeout);
        await using var scanner = pass.NewScanner();
        await scanner.OpenAsGuestAsync([], timeout.Token);
        var seenAtMs = Cursor.SourceSeenAtMs > 0 ? Cursor.SourceSeenAtMs : progress.Summary.CopyBeganAtMs;

        // The uptime is in whole seconds.
        if (await scanner.UptimeAsync(timeout.Token) is { } uptime && seenAtMs > 0
            && uptime + TimeSpan.FromSeconds(1) < TimeSpan.FromMilliseconds(progress.NowMs - seenAtMs))
        {
            progress.Suspect(Followed());
            progress.Note("verification", "the source has restarted, so all tables are compared");
        }
        Cursor.SourceSeenAtMs = progress.NowMs;
        Steady.Charge(pass.Work);
    }

    private async Task CompareSuspectsAsync(ITargetNotes notes, CancellationToken cancellation)
    {
        var suspects = Followed().FindAll(table => IsUrgent(progress.Summary.CheckOf(table)));
        var inTurn = After(suspects, _lastSuspect).Union(suspects);
        if (suspects.Count == 0)
            Urgent.Rest(ShortRest);
        else
            _lastSuspect = await TakeTurnAsync(inTurn, Urgent, notes, cancellation);
    }

    private async Task CompareNextAsync(ITargetNotes notes, CancellationToken cancellation)
    {
        var tables = Followed();
        foreach (var gone in Cursor.Passes.Keys.Except(tables).ToList())
            Cursor.Passes.Remove(gone);
        if (After(tables, Cursor.LastTable).ToList() is [_, ..] next)
            Cursor.LastTable = await TakeTurnAsync(next, Steady, notes, cancellation) ?? Cursor.LastTable;
        if (After(tables, Cursor.LastTable).Any())
            return;
        Cursor.LastTable = null;
        if (Cursor.Passes.Count == 0)
            Steady.Rest(RoundRest);
    }

    /// <summary>Returns the last table that the turn has read; null if it has read none.</summary>
    private async Task<string?> TakeTurnAsync(
        IEnumerable<string> tables, ComparisonPace pace, ITargetNotes notes, CancellationToken cancellation)
    {
        var pass = await NewPassAsync(cancellation);
        var turn = new ComparisonTurn(pass, Cursor, progress, verdicts, notes);
        var interruption = new CopyPause(() => Reports.State != PipelineStatus.Following, progress.Time);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(TurnTimeout);
        try
        {
            await interruption.TryReadAsync(
                token => turn.RunAsync([.. tables.Take(MaxTablesOfTurn)], pace.Credit, token), timeout.Token);
            pace.Charge(pass.Work);
        }
        catch (Exception) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            turn.Fail();
            pace.Charge(pass.Work);
            pace.Rest(ShortRest);
        }
        return turn.Table;
    }

    private async Task<VerificationPass> NewPassAsync(CancellationToken cancellation) => new(connectors,
        await connectors.ConfigForAsync(config.Given[PipelineSettings.CaptureProperty], config.Name, cancellation),
        await connectors.ConfigAsync(config.Name, cancellation), timeShare: 1);

    private async Task RepairAsync(CancellationToken cancellation)
    {
        var tables = Unrepaired();
        var request = new RepairRequest(progress.NowMs, config.Name, tables) { IsOfComparison = true };
        MarkRequested(true);
        try
        {
            await PipelineRepairs.AppendAsync(
                    connectors, config.Given[PipelineSettings.CaptureProperty], RepairRequest.Encode([request]))
                .WaitAsync(cancellation);
        }
        catch (PipelineException)
        {
            MarkRequested(false);
            throw;
        }

        progress.Note("verification", $"requesting a copy of {NameList.Of(tables)}, as --compare repair allows");

        void MarkRequested(bool isRequested) =>
            progress.Check(tables, check => check with { IsRepairRequested = isRequested });
    }
}
