using System.Collections.Immutable;
using Millrace.Client.Consuming;
using Millrace.Connect.Http.Requests;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Http.Webhooks;

/// <summary>
/// Turns a journal and its copies into the events of docs/sinks/webhooks.md. A receiver that applies them in their
/// order of arrival ends with the source's rows.
/// </summary>
internal sealed class WebhookTarget(ISink sink, TargetContext context) : ITarget, IFilteredHistory
{
    private const string OldKey = "__debezium.oldkey", NewKey = "__debezium.newkey";

    private readonly TableRecords _records = new(sink, context.Config, context);
    private readonly WebhookOutput _output = new(context);
    private readonly ImmutableDictionary<string, TableRule> _rules = PipelineDefinition.RulesOf(context.Config.Given);

    /// <summary>The durable position when a change was left to a copy.</summary>
    private JournalPosition? _beforeOmission;

    /// <summary>The delete that begins a change of a key, until the next change shows whether it is sent.</summary>
    private TableEvent? _departure;

    public TargetAbilities Abilities { get; } = new() { KeepsHistory = true };

    public bool MayBeOwn => true;

    public bool AwaitsCopy { get; private set; }

    /// <summary>It passes an omitted change only once the copy is ordered, so that no wait ends before that.</summary>
    public JournalPosition? Durable => AwaitsCopy ? _beforeOmission : _output.Progress.Checkpoint?.Position;

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation)
    {
        await _output.ReadAsync(cancellation);
        _output.Progress.Ruled.UnionWith(_rules.Keys);
        return _output.Progress.Checkpoint;
    }

    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        foreach (var change in changes)
        {
            if (change.Table is not { } table || (change.Row is null && change.Record.ValueBytes.IsNull))
                continue;
            if (change.Migration is { } migration)
                await MigrateAsync(table, migration, change, cancellation);
            else if (HasLostRule(table.FullName))
                LeaveToCopy(table.FullName);
            else
                await WriteRowAsync(table, change, isCopied: false, cancellation);
        }
    }

    public async Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation)
    {
        await WriteAsync(changes, cancellation);
        await SendDepartureAsync(cancellation);
        await _output.CommitAsync(position, state, cancellation);
    }

    public IReadOnlyList<ChangeEntry> TakeWritten(IReadOnlyList<ChangeEntry> given) => _output.TakeAcknowledged();

    /// <summary>A transform may change a new column's constant.</summary>
    public CopyReason? CopyReasonAfter(Migration migration) => TableEvents.CopyReasonAfter(migration)
        ?? (migration.Changes.HasFlag(Alterations.FillColumn) && !SinkPipeline.OnlyRoutes(context.Config)
            ? CopyReasons.ChangedRows : null);

    public Task<IReadOnlyList<string>> LostAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        AwaitsCopy = false;
        return Task.FromResult<IReadOnlyList<string>>(
            [.. tables.Select(it => it.FullName).Where(_output.Progress.Unfilled.Contains)]);
    }

    public CopyReason? CopyReasonOf(string table) => CopyReasons.Undescribed;

    public void LeaveToCopy(string table)
    {
        _beforeOmission = Durable;
        AwaitsCopy = true;
        _output.Progress.Unfilled.Add(table);
    }

    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        await _output.DrainAsync(cancellation);
        _output.BeginEpoch();
        foreach (var table in order.WithoutPartial().Tables.Select(it => it.Table.Names).Concat(order.Dropped))
        {
            MoveMarks(table.FullName, to: null);
            if (HasLostRule(table.FullName))
                _output.Progress.Ruled.Remove(table.FullName);
        }
        await _output.DrainAsync(cancellation);
        return new Copy(this, order);
    }

    public Task<string?> ActivityAsync(CancellationToken cancellation) =>
        Task.FromResult(_output.AwaitsReceiver
            ? $"the receiver has yet to accept requests; see 'millrace connector deliveries {context.Config.Name}'"
            : null);

    public ValueTask DisposeAsync() => _output.DisposeAsync();

    /// <summary>A document reaches the sink without its envelope, so only the journal's event has its op.</summary>
    /// <param name="change">Null for a copy.</param>
    private static string? OperationOf(SinkRecord record, ChangeEntry? change) => record.Operation
        ?? (change is null ? "r" : PlainEvent.OperationOf(change.Record.Value) is not '\0' and var op ? $"{op}" : null);

    private string NameOf(string table) => _rules.GetValueOrDefault(table)?.Name ?? table;

    /// <summary>After --move-rules, the changes under a table's former name would escape its filter.</summary>
    private bool HasLostRule(string table) => _output.Progress.Ruled.Contains(table) && !_rules.ContainsKey(table);

    /// <param name="change">Null for a copy, whose version is below those of the changes that follow it.</param>
    private string VersionOf(ChangeEntry? change) =>
        EventBody.VersionOf(_output.Progress.Epoch, change is null ? 0 : change.Offset + 1);

    private async Task WriteRowAsync(JournalTable table, ChangeEntry row, bool isCopied, CancellationToken cancellation)
    {
        var item = _records.Convert(table, row, row.Offset);
        if (item.Failure is { } failure)
            await _output.RejectAsync(table, failure, cancellation);
        if (item.Record is not { Kind: not ChangeKind.Skip } record
            || await EventOfAsync(table, record, isCopied ? null : row, cancellation) is not { } next)
            return;

        // Only the receiver has the unchanged values of a row that gets another key, so it must move that row.
        if (_departure is { } old && record.HasUnchangedFields && record.Raw.Header(OldKey) is not null)
        {
            next = next with { Body = next.Body.Json("old_key", old.Key), IsBarrier = true };
            _departure = null;
        }
        await SendDepartureAsync(cancellation);
        if (record.Kind == ChangeKind.Delete && record.Raw.Header(NewKey) is not null)
            _departure = next;
        else
            await _output.AddAsync(next, cancellation);
    }

    /// <summary>Returns null if the record has become a dead letter.</summary>
    private async ValueTask<TableEvent?> EventOfAsync(
        JournalTable table, SinkRecord record, ChangeEntry? change, CancellationToken cancellation)
    {
        try
        {
            var body = EventBody.Of(record, NameOf(table.FullName), VersionOf(change), OperationOf(record, change));
            return new TableEvent(table, body, record.Raw)
            {
                Change = change,
                Key = EventBody.KeyOf(record),
                IsBarrier = record.Kind == ChangeKind.Truncate,
            };
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            var culprit = context.Config[SinkProperties.ConnectorClass];
            await _output.RejectAsync(
                table, new RecordFailure(record.Partition, record.Raw, RecordFailure.Put, culprit, e), cancellation);
            return null;
        }
    }

    private Task SendDepartureAsync(CancellationToken cancellation) =>
        Interlocked.Exchange(ref _departure, null) is { } delete ? _output.AddAsync(delete, cancellation)
            : Task.CompletedTask;

    private async Task MigrateAsync(
        JournalTable table, Migration migration, ChangeEntry change, CancellationToken cancellation)
    {
        await SendDepartureAsync(cancellation);
        if (_output.Progress.Has(change.Offset) || migration is not { Before: { } before, IsDeparture: false })
            return;
        var fills = migration.Changes.HasFlag(Alterations.FillColumn) && CopyReasonAfter(migration) is null;
        var filled = fills ? _records.FillOf(table, migration, change)?.Row : null;
        if (TableEvents.Of(migration, filled, VersionOf(change), change.Record.Timestamp, NameOf) is not { } body)
            return;

        // An earlier change may still be given up under the former name.
        await _output.DrainAsync(cancellation);
        MoveMarks(before.FullName, migration.After?.FullName);
        if (fills && filled is null)
            LeaveToCopy(table.FullName);
        await _output.AddAsync(new(table, body, change.Record) { Change = change, IsBarrier = true }, cancellation);
    }

    private void MoveMarks(string table, string? to)
    {
        foreach (var marked in new[] { _output.Progress.Incomplete, _output.Progress.Unfilled })
        {
            if (marked.Remove(table) && to is not null)
                marked.Add(to);
        }
    }

    private async Task AnnounceAsync(string type, IEnumerable<JournalTable> tables, CancellationToken cancellation)
    {
        foreach (var table in tables)
        {
            var raw = new ReadRecord(0, 0, DateTimeOffset.UtcNow, null, null, []);
            var body = new EventBody(type, NameOf(table.FullName), VersionOf(change: null), raw.Timestamp);
            await _output.AddAsync(new TableEvent(table, body, raw) { IsBarrier = true }, cancellation);
        }
    }

    /// <summary>It waits for its last rows only in the switch, when the source's snapshot is closed.</summary>
    private sealed class Copy(WebhookTarget target, CopyOrder order) : ITableCopy
    {
        public bool RunsBesideWrites => false;

        /// <summary>An archive or a partial table keeps the rows that the copy does not have.</summary>
        private IEnumerable<JournalTable> Replaced => order.WithoutPartial().Tables
            .Select(it => it.Table.Names).Where(it => !order.Archives.Contains(it.FullName));

        public async Task StageAsync(CancellationToken cancellation)
        {
            await target.AnnounceAsync("copy.begin", Replaced, cancellation);
            foreach (var table in order.Tables.Select(it => it.Table))
            {
                await foreach (var rows in order.View.ReadAsync(table, null, cancellation))
                {
                    foreach (var row in rows)
                        await target.WriteRowAsync(table.Names, row, isCopied: true, cancellation);
                    order.Progress.Advance(table.Names.FullName, rows.Count);
                }
            }
        }

        public async Task SwitchAsync(CancellationToken cancellation)
        {
            target._output.IsEndingCopy = true;
            await target.AnnounceAsync("copy.end", Replaced, cancellation);
            await target.AnnounceAsync(TableEvents.Drop, order.Dropped, cancellation);
            target._output.IsEndingCopy = false;
        }

        public Task FinishAsync(CancellationToken cancellation) => Task.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
