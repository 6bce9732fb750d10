using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>Applies signals to the snapshot queue. It is used only between two transactions of the stream.</summary>
internal abstract class SignalHandler(
    ConnectorConfig config, SignalQueue arrived, SnapshotNotices notices, Action<Notice> log)
{
    private readonly string _table = config[SnapshotProperties.SignalEnabledChannels].Contains("source")
        ? config[SnapshotProperties.SignalDataCollection] : "";

    public bool IsWaiting => !arrived.IsEmpty;

    protected SnapshotNotices Notices => notices;

    /// <summary>Compares the names of tables.</summary>
    protected virtual StringComparison Comparison => StringComparison.Ordinal;

    public bool TryTake([NotNullWhen(true)] out Signal? signal) => arrived.TryTake(out signal);

    /// <summary>A row that is inserted into the signal table is a signal.</summary>
    public void Changed(TableSchema table, RowChange change)
    {
        if (_table.Length == 0 || change.Operation != Operation.Create || change.After.Count < 3 || table.HasOwnEnvelope
            || !_table.EndsWith(table.Table, Comparison) || !_table.Equals($"{table.Schema}.{table.Table}", Comparison))
            return;
        var (id, type, data) = (Text(0), Text(1), Text(2));
        if (Signal.ParseData(data) is { } parsed)
            Add(new Signal(id, type, parsed));
        else
            log($"signal {id.As("id")}: its data is not a JSON object: {data.As("data")}");

        string Text(int column)
        {
            if (change.After.Kind(column) != ValueKind.Text)
                return "";
            if (table.Row.ElementAtOrDefault(column)?.Type is not { IsUtf8: false } encoded)
                return Encoding.UTF8.GetString(change.After.Text(column));
            var json = new JsonOutput();
            encoded.Write(change.After.Text(column), json);
            return JsonElement.Parse(json.Written).ToString();
        }
    }

    /// <summary>Takes a signal from the stream.</summary>
    public virtual void Add(Signal signal) => arrived.Add(signal);

    /// <summary>Returns the queue after the signal.</summary>
    /// <param name="signal">The signal.</param>
    /// <param name="queue">The queue before it.</param>
    /// <param name="position">The stream's position, for the log signal.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public async ValueTask<SnapshotQueue> ApplyAsync(
        Signal signal, SnapshotQueue queue, string position, CancellationToken cancellation)
    {
        if (signal.Offset is { } offset)
            queue = queue with { SignalOffset = offset + 1 };
        try
        {
            return await DispatchAsync(signal, queue, position, cancellation);
        }
        catch (PatternTimeoutException slow) when (slow.Key == "data-collections")
        {
            // A connector that failed here would read the same signal again at each start.
            Refuse(signal, slow);
            return queue;
        }
    }

    /// <summary>The captured tables that the expressions name. One that names none stands for itself.</summary>
    protected abstract Task<IReadOnlyList<string>> MatchAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation);

    /// <summary>The error for an expression that names no captured table; null if each names one.</summary>
    protected abstract Task<Exception?> FindUnknownAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation);

    /// <summary>Takes a blocking snapshot. Returns the queue with what is left for an incremental one.</summary>
    protected abstract Task<SnapshotQueue> BlockAsync(
        Signal signal, IReadOnlyList<string> names, SnapshotQueue queue, CancellationToken cancellation);

    /// <summary>Captures further tables.</summary>
    protected abstract Task<SnapshotQueue> AddAsync(Signal signal, SnapshotQueue queue, CancellationToken cancellation);

    protected virtual Task<SnapshotQueue> TablesChangedAsync(SnapshotQueue queue, CancellationToken cancellation) =>
        Task.FromResult(queue);

    private async ValueTask<SnapshotQueue> DispatchAsync(
        Signal signal, SnapshotQueue queue, string position, CancellationToken cancellation)
    {
        switch (signal.Type)
        {
            case "execute-snapshot" when signal.Response is not null
                && await FindUnknownAsync(signal.DataCollections, cancellation) is { } unknown:
                Refuse(signal, unknown);
                return queue;
            case "execute-snapshot" when signal.IsBlocking:
                signal.Response?.TrySetResult(null); // Respond now: the snapshot may take hours.
                var names = await MatchAsync(signal.DataCollections, cancellation);
                return await BlockAsync(signal, names, queue, cancellation);
            case "execute-snapshot":
                return await ExecuteAsync(signal, queue, cancellation);
            case "add-table":
                return await AddAsync(signal, queue, cancellation);
            case Signal.TablesChanged:
                return await TablesChangedAsync(queue, cancellation);
            case "stop-snapshot":
                return await StopAsync(signal, queue, cancellation);
            case "pause-snapshot" when !queue.IsPaused:
                await notices.SendAsync(signal.Id, "PAUSED", [], cancellation);
                return queue with { IsPaused = true };
            case "resume-snapshot" when queue.IsPaused:
                await notices.SendAsync(signal.Id, "RESUMED", [], cancellation);
                return queue with { IsPaused = false };
            case "log":
                log.Info((signal.Message ?? "").Replace("{}", position, StringComparison.Ordinal));
                return queue;
            case Signal.TopicFound:
                log.Info($"reading signals from offset {signal.Offset + 1}");
                return queue;
            case "pause-snapshot" or "resume-snapshot" or "snapshot-window-open" or "snapshot-window-close":
                return queue;
            default:
                log($"signal {signal.Id.As("signal_id")}: unknown type '{signal.Type.As("signal_type")}'; use "
                    + $"execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot, add-table or log");
                return queue;
        }
    }

    private async Task<SnapshotQueue> ExecuteAsync(
        Signal signal, SnapshotQueue queue, CancellationToken cancellation)
    {
        var names = await MatchAsync(signal.DataCollections, cancellation);
        if (names.Count == 0)
        {
            log($"signal {signal.Id.As("signal_id")}: execute-snapshot needs data-collections, such as "
                + $"[\"public.orders\"]");
            return queue;
        }
        await notices.StartedAsync(signal.Id, names, cancellation);
        return queue.Add(names.Select(name => new TableSnapshot(name, signal.Id)
        {
            SurrogateKey = signal.SurrogateKey,
            Filter = signal.FilterOf(name),
        }));
    }

    protected void Refuse(Signal signal, Exception why)
    {
        log($"signal {signal.Id.As("signal_id")}: {why.Message.As("why_message")}");
        signal.Response?.TrySetResult(SignalRefusal.Of(why, why is UnreadableTableException));
    }

    /// <summary>
    /// Stops the named snapshots, or all if none is named. A resync or the read of an attached partition is never
    /// stopped, because it is the only record of the missing rows.
    /// </summary>
    private async Task<SnapshotQueue> StopAsync(Signal signal, SnapshotQueue queue, CancellationToken cancellation)
    {
        var names = await MatchAsync(signal.DataCollections, cancellation);
        var meant = queue.Tables.Where(t => names.Count == 0 || names.Contains(t.Table)).ToLookup(t => t.IsRequired);
        if (meant[true].Any())
            Refuse(signal, new ConnectorException(
                $"cannot stop the resync of {string.Join(", ", meant[true].Select(t => t.Table))}: the topics lack "
                    + "changes until it completes", $"run 'millrace cdc pause {config.Name}' to postpone it"));
        if (meant[false].Any() || !meant[true].Any())
            await notices.SendAsync(signal.Id, "ABORTED", [], cancellation);
        return queue with { Tables = [.. queue.Tables.Except(meant[false])] };
    }
}
