using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Hosting;
using Millrace.Pipelines.Status;
using Millrace.Web.Rest;
using Millrace.Web.Tracing;

namespace Millrace.Web.Erasing;

/// <summary>
/// Removes all of a journal that precedes a goal. Its frames are signed and depend on each other, so none can be
/// edited. The journal is trimmed instead, at a checkpoint after the goal and never ahead of a reader.
/// </summary>
internal sealed record JournalErasure(ErasedPlace Place, string Capture, JournalPosition Goal) : ErasureStep(Place)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200), CaptureTimeout = TimeSpan.FromMinutes(1);

    /// <summary>By idle pipeline, the offset that it had stored when it was last restarted.</summary>
    private readonly Dictionary<string, long> _woken = [];
    private bool _isRestarted;
    private JournalCommit? _commit;
    private TopicOrders? _orders;

    /// <summary>The goal is after all that the source has committed now.</summary>
    public static async Task<JournalErasure> PlanAsync(
        TraceContext context, ConnectorConfig capture, CancellationToken cancellation)
    {
        var journal = new JournalTopic(context.Client.Router, capture);
        var place = new ErasedPlace("journal", journal.Name, ErasedPlace.Planned, "all changes so far");
        for (var begun = DateTimeOffset.UtcNow; DateTimeOffset.UtcNow - begun < CaptureTimeout;)
        {
            if (await journal.EndAsync(cancellation) is { Position: var end }
                && IdleMarks.Renew(end).CurrentAtMs >= begun.ToUnixTimeMilliseconds())
                return new JournalErasure(place, capture.Name, end);
            await Task.Delay(Poll, cancellation);
        }
        throw ErasurePlan.Refusal(RefusalKind.Conflict,
            $"Connector {capture.Name} is not current with its source. Repeat the erasure when it is");
    }

    public override async Task<ErasedPlace> AdvanceAsync(
        TraceContext context, IBackupControl? backup, CancellationToken cancellation)
    {
        if (_orders is not null)
            return await _orders.AdvanceAsync(Place, context.Client, cancellation);
        var connectors = context.Connectors;
        if (connectors.Properties(Capture) is null)
            return Place.Missing();
        var capture = await connectors.ConfigAsync(Capture, cancellation);
        var commit = _commit ?? await new JournalTopic(context.Client.Router, capture).EndAsync(cancellation);
        if (commit is null || commit.Position.Journal != Goal.Journal)
            return Place.Missing();
        var checkpoint = commit.Frame.Header.Checkpoint;
        if (checkpoint < Goal.Offset)
        {
            // A capture's first commit is a checkpoint.
            if (!_isRestarted)
                await RestartAsync(connectors, Capture);
            _isRestarted = true;
            return Place.Awaiting($"it waits until connector {Capture} has restarted");
        }

        _commit = commit;
        var slowest = await JournalTrimming.SlowestAsync(connectors, capture, cancellation);
        if (slowest is null || slowest.Journal != Goal.Journal || slowest.Offset <= checkpoint)
        {
            await WakeIdleAsync(connectors, checkpoint);
            return Place.Awaiting("it waits until all of its readers have stored a later position");
        }

        // A restore must find the readers' positions in what is left of the journal.
        if (backup is not null)
            await backup.SaveNowAsync(cancellation);
        using var journal = new CaptureJournal(capture, connectors.BootstrapServers);
        await journal.TrimAsync(commit.Position, cancellation);
        var topic = await TopicErasure.OpenAsync(context.Client, Place.Name, cancellation);
        _orders = topic?.RemovalOfTrimmed(checkpoint);
        return Place.Awaiting("it is trimmed, and its files are next");
    }

    /// <summary>With --idle-check a pipeline stores no progress marks, except the first ones after a start.</summary>
    private async Task WakeIdleAsync(IConnectors connectors, long checkpoint)
    {
        var states = new PipelineStates(connectors);
        var following = states.All().Where(it => it.Capture == Capture && it.State != PipelineStatus.Paused);
        foreach (var name in following.Select(it => it.Name).ToList())
        {
            if (states.ReportsOf(name).Run is not { StoredPosition.Offset: var stored, Position.Offset: var passed }
                || stored > checkpoint || passed <= checkpoint || _woken.GetValueOrDefault(name) == stored)
                continue;
            await RestartAsync(connectors, name);
            _woken[name] = stored;
        }
    }
}
