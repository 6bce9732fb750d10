using Millrace.Base;
using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Runs the steps of a capture's change. Invariants:
/// 1. The record and the connectors of one change are stored at once, and appear at once.
/// 2. A reader does not start while a pending step would still remove its notes.
/// 3. A write or deletion of one connector advances its capture's version in the same write, unless it only requests
///    a repair.
/// 4. A version appears after its connectors, so a caller that reads it first never plans from older connectors.
/// </summary>
public sealed partial class Connectors
{
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(10);

    private long _recordChanges;

    internal Dictionary<string, StoredCapture> Records =>
        _all.Where(it => it.Value.Record is not null).ToDictionary(it => it.Key, it => it.Value.Record!);

    public CaptureRows? RowsOf(string capture) =>
        CaptureRows.Of(this, capture, _all.GetValueOrDefault(capture)?.Record);

    public Task<ConnectorRefusal?> ChangeAsync(CaptureChange change) => ChangeAsync(async () =>
    {
        var stored = _all.GetValueOrDefault(change.Capture)?.Record;
        if (stored?.ChangeId == change.Record.ChangeId)
            return null;
        if ((stored?.Version ?? 0) != change.Record.Version - 1
            || change.Edits.Any(edit => edit.NewIn is not null && _all.ContainsKey(edit.Connector)))
            return Outdated(change.Capture);
        if (stored is { Pending: [_, ..] })
            await SettleAsync(change.Capture, stored);
        if (_all.GetValueOrDefault(change.Capture)?.Record is { Pending: [_, ..] })
            return new(RefusalKind.Conflict, $"The last change of connector {change.Capture} has not ended. Restart "
                + "its failed pipeline, and try again");
        var successors = new Dictionary<string, HostedConnector>();
        foreach (var edit in change.Edits)
        {
            var before = _all.GetValueOrDefault(edit.Connector)?.Properties;
            if (before is null && edit.NewIn is null)
                return NotFound(edit.Connector);
            var given = before is null ? Secrets.Restore(null, edit.Given()) : Patched(before, edit.Changes);
            if (Admit(edit.Connector, given) is { } refusal)
                return refusal;
            successors[edit.Connector] = Successor(edit.Connector, given, edit.NewIn);
        }

        if (!successors.ContainsKey(change.Capture) && !_all.ContainsKey(change.Capture))
            return NotFound(change.Capture);
        await RunAsync(change, successors);
        return successors.Values.FirstOrDefault(it => it.Obstacle is not null) is { Obstacle: { } obstacle }
            ? new(RefusalKind.Failed, obstacle)
            : null;
    });

    private static ConnectorRefusal Outdated(string capture) => new(RefusalKind.Conflict,
        $"Another request has just changed connector {capture} or its pipelines. Nothing was changed; try again")
    {
        IsOutdated = true,
    };

    /// <param name="version">The version that the connector's capture must have; null for any.</param>
    private ConnectorRefusal? RefuseOutdated(string connector, long? version)
    {
        var capture = _all[connector].Properties.GetValueOrDefault(CaptureRows.CaptureProperty, connector);
        var stored = _all.GetValueOrDefault(capture)?.Record?.Version ?? 0;
        return version is null || version == stored ? null : Outdated(capture);
    }

    /// <summary>Stores one connector, and returns the records that were advanced with it.</summary>
    /// <param name="stored">Null deletes it.</param>
    private async Task<Dictionary<string, StoredCapture>> WriteAsync(string connector, StoredConnector? stored)
    {
        var before = _all.GetValueOrDefault(connector)?.Properties;
        var records = SingleWrites.CapturesOf(connector, before, stored?.Properties).Where(_all.ContainsKey)
            .ToDictionary(capture => capture, capture => SingleWrites.Next(_all[capture].Record));
        if (records.Count > 0)
            await _store.WriteAsync(records, new Dictionary<string, StoredConnector?> { [connector] = stored });
        else
            await (stored is null ? _store.DeleteAsync(connector) : _store.WriteAsync(connector, stored));
        return records;
    }

    private void Show(Dictionary<string, StoredCapture> records)
    {
        foreach (var (capture, record) in records)
        {
            _all[capture].Record = record;
            _recordChanges++;
        }
    }

    private async Task RunAsync(CaptureChange change, Dictionary<string, HostedConnector> successors)
    {
        var before = _all;
        var releases = change.Record.Pending.Any(step => step.Kind == StepKind.ReleaseFormerSource);
        var record = change.Record with { Former = releases ? before[change.Capture].Properties : null };
        var records = new Dictionary<string, StoredCapture> { [change.Capture] = record };
        foreach (var step in change.Steps)
        {
            if (step.Kind == StepKind.Store)
            {
                await _store.WriteAsync(records, successors.ToDictionary(
                    it => it.Key, StoredConnector? (it) => new StoredConnector(it.Value.Properties, it.Value.Target)));
            }
            else if (step.Kind == StepKind.Stop)
            {
                await before[step.Connector].StopAsync();
            }
            else
            {
                ShowOnce();
                await RunAsync(step, change.Capture);
            }
        }

        ShowOnce();

        void ShowOnce()
        {
            var capture = successors.GetValueOrDefault(change.Capture) ?? before[change.Capture];
            if (capture.Record?.ChangeId == record.ChangeId)
                return;
            _all = _all.SetItems(successors);
            Show(records);
            foreach (var name in successors.Keys)
                NoteStored(name, isNew: !before.ContainsKey(name));
        }
    }

    /// <summary>Completes the changes that a crash or a failed step has interrupted.</summary>
    private async Task RunPendingAsync()
    {
        foreach (var (capture, record) in Records)
        {
            foreach (var step in record.Pending)
                await RunAsync(step, capture);
        }
    }

    private async Task RunAsync(CaptureStep step, string capture)
    {
        var record = _all[capture].Record ?? throw new InvalidOperationException($"{capture} has no record");
        if (step.Kind == StepKind.Start)
        {
            _all[step.Connector].Start();
        }
        else if (step.Kind == StepKind.ReleaseFormerSource)
        {
            // The former database may be gone for good, so nothing waits for it.
            if (record.Former is { } former && await TryAsync(step, () => Resolve(former).Config) is { } failure)
                _log($"connector {capture.As("connector")} cannot release its former source: {failure.As("reason")}");
        }
        else if (step.Kind == StepKind.ForgetNotes && _all.GetValueOrDefault(step.Connector) is { } reader)
        {
            Hold(reader, await TryAsync(step, _all[capture].Config));
        }
        else if (step.Kind == StepKind.Settle)
        {
            await SettleAsync(capture, record);
        }
    }

    private async Task SettleAsync(string capture, StoredCapture record)
    {
        var readers = record.Pending.Where(step => step.Kind == StepKind.ForgetNotes)
            .Select(step => _all.GetValueOrDefault(step.Connector)).OfType<HostedConnector>().ToList();
        if (readers.Exists(reader => reader.Obstacle is not null))
            return;
        try
        {
            var settled = new Dictionary<string, StoredCapture>
            {
                [capture] = record with { Pending = [], Former = null },
            };
            await _store.WriteAsync(settled, new Dictionary<string, StoredConnector?>());
            Show(settled);
        }
        catch (IOException unavailable)
        {
            readers.ForEach(reader => Hold(reader, unavailable.Message));
        }
    }

    /// <param name="failure">Null lets the reader start.</param>
    private static void Hold(HostedConnector reader, string? failure) => reader.Obstacle = failure is null ? null
        : $"pipeline {reader.Name} has its new target, but the notes of the former one cannot be removed: {failure}";

    /// <summary>Returns why the step has failed; null if it has not.</summary>
    private async Task<string?> TryAsync(CaptureStep step, Func<ConnectorConfig> configOf)
    {
        using var timeout = new CancellationTokenSource(StepTimeout);
        try
        {
            await (_host.Pipelines?.RunAsync(step, configOf(), timeout.Token) ?? Task.CompletedTask);
            return null;
        }
        catch (Exception e) // Each driver has its own exceptions.
        {
            return timeout.IsCancellationRequested ? "the operation timed out" : e.Message;
        }
    }
}
