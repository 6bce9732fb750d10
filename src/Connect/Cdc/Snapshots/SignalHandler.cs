using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>Applies signals to the snapshot queue. Used only during a turn at the stream's head.</summary>
internal sealed class SignalHandler(CaptureContext context, SourceSession session, StreamHead head)
{
    private readonly SnapshotNotices _notices = context.Notices;
    private readonly Action<Notice> _log = context.Log;

    public async Task ApplyAsync(Signal signal, CancellationToken cancellation)
    {
        if (signal.Offset is { } offset)
            head.Queue = head.Queue with { SignalOffset = offset + 1 };
        try
        {
            await DispatchAsync(signal, cancellation);
        }
        catch (PatternTimeoutException slow) when (slow.Key == "data-collections")
        {
            // A connector that failed here would read the same signal again at each start.
            Refuse(signal, slow);
        }
    }

    private async Task DispatchAsync(Signal signal, CancellationToken cancellation)
    {
        switch (signal.Type)
        {
            case "execute-snapshot" when signal.Response is not null
                && await session.FindUnknownAsync(signal.DataCollections, cancellation) is { } unknown:
                Refuse(signal, unknown);
                break;
            case "execute-snapshot" when signal.IsBlocking:
                await BlockAsync(signal, cancellation);
                break;
            case "execute-snapshot":
                await ExecuteAsync(signal, cancellation);
                break;
            case "add-table":
                await AddAsync(signal, cancellation);
                break;
            case Signal.TablesChanged:
                await session.CaptureAsync(head, [], cancellation);
                break;
            case "stop-snapshot":
                await StopAsync(signal, cancellation);
                break;
            case "pause-snapshot" when !head.Queue.IsPaused:
                await _notices.SendAsync(signal.Id, "PAUSED", [], cancellation);
                head.Queue = head.Queue with { IsPaused = true };
                break;
            case "resume-snapshot" when head.Queue.IsPaused:
                await _notices.SendAsync(signal.Id, "RESUMED", [], cancellation);
                head.Queue = head.Queue with { IsPaused = false };
                break;
            case "log":
                _log.Info((signal.Message ?? "").Replace("{}", head.Offset.Log.Describe(), StringComparison.Ordinal));
                break;
            case Signal.TopicFound:
                _log.Info($"reading signals from offset {signal.Offset + 1}");
                break;
            case "pause-snapshot" or "resume-snapshot" or "snapshot-window-open" or "snapshot-window-close":
                break;
            default:
                _log($"signal {signal.Id.As("signal_id")}: unknown type '{signal.Type.As("signal_type")}'; use "
                    + $"execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot, add-table or log");
                break;
        }
    }

    private async Task ExecuteAsync(Signal signal, CancellationToken cancellation)
    {
        var names = await session.MatchAsync(signal.DataCollections, cancellation);
        if (names.Count == 0)
        {
            _log($"signal {signal.Id.As("signal_id")}: execute-snapshot needs data-collections, such as "
                + $"[\"public.orders\"]");
            return;
        }
        await _notices.StartedAsync(signal.Id, names, cancellation);
        head.Queue = head.Queue.Add(names.Select(name => new TableSnapshot(name, signal.Id)
        {
            SurrogateKey = signal.SurrogateKey,
            Filter = signal.FilterOf(name),
        }));
    }

    /// <summary>Takes a blocking snapshot, and queues what is left for an incremental one.</summary>
    private async Task BlockAsync(Signal signal, CancellationToken cancellation)
    {
        signal.Response?.TrySetResult(null); // Respond now: the snapshot may take hours.
        var names = await session.MatchAsync(signal.DataCollections, cancellation);
        await using var plan = await session.PlanBlockingAsync(signal, names, head.Offset, cancellation);
        head.Queue = (await new ViewSnapshot(context, plan).RunAsync(cancellation)).Queue;
    }

    private async Task AddAsync(Signal signal, CancellationToken cancellation)
    {
        var added = await session.AddAsync(signal, cancellation);
        if (added.Refusal is { } why)
        {
            Refuse(signal, why);
            return;
        }

        List<string> tables = [.. added.Reads.Select(read => read.Table)];
        if (context.Journal is null)
        {
            await _notices.StartedAsync(signal.Id, tables, cancellation);
            head.Queue = head.Queue.Add(added.Reads);
        }
        else
        {
            context.Writer.Note(CopyEntry.Of(tables, CopyCause.NewTables));
        }
        head.Queue = head.Queue with { AddedTables = [.. head.Queue.AddedTables.Union(added.Names)] };
        await session.CaptureAsync(head, tables, cancellation);
    }

    private void Refuse(Signal signal, Exception why)
    {
        _log($"signal {signal.Id.As("signal_id")}: {why.Message.As("why_message")}");
        signal.Response?.TrySetResult(SignalRefusal.Of(why, why is UnreadableTableException));
    }

    /// <summary>
    /// Stops the named snapshots, or all if none is named. A resync or the read of an attached partition is never
    /// stopped, because it is the only record of the missing rows.
    /// </summary>
    private async Task StopAsync(Signal signal, CancellationToken cancellation)
    {
        var names = await session.MatchAsync(signal.DataCollections, cancellation);
        var queue = head.Queue;
        var meant = queue.Tables.Where(t => names.Count == 0 || names.Contains(t.Table)).ToLookup(t => t.IsRequired);
        if (meant[true].Any())
            Refuse(signal, new ConnectorException(
                $"cannot stop the resync of {string.Join(", ", meant[true].Select(t => t.Table))}: the topics lack "
                    + "changes until it completes", $"run 'millrace cdc pause {context.Config.Name}' to postpone it"));
        if (meant[false].Any() || !meant[true].Any())
            await _notices.SendAsync(signal.Id, "ABORTED", [], cancellation);
        head.Queue = queue with { Tables = [.. queue.Tables.Except(meant[false])] };
    }
}
