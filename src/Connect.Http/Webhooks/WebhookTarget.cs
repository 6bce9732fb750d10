using Millrace.Client.Consuming;
using Millrace.Connect.Copying;
using Millrace.Connect.Http.Requests;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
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

    private readonly TableRecords _records = new(sink, context.Config, context) { OutlinesRecords = true };
    private readonly WebhookOutput _output = new(context);
    private readonly PipelineDefinition _definition = DefinitionOf(context);
    private readonly bool _sendsOldValues = context.Config.Compatibility.SendsOldValues;

    /// <summary>The durable position when a change was left to a copy.</summary>
    private JournalPosition? _beforeOmission;

    /// <summary>The delete that begins a change of a key, until the next change shows whether it is sent.</summary>
    private TableEvent? _departure;

    public TargetAbilities Abilities { get; } = new() { KeepsHistory = true };

    public bool MayBeOwn => true;

    public bool AwaitsCopy { get; private set; }

    /// <summary>It passes an omitted change only once the copy is ordered, so that no wait ends before that.</summary>
    public JournalPosition? Durable => AwaitsCopy ? _beforeOmission : _output.Progress.Checkpoint?.Position;

    /// <summary>The definition as the sink has it, without the lists that were set on the capture.</summary>
    public static PipelineDefinition DefinitionOf(TargetContext context) =>
        context.Config.Given.TryGetValue(PipelineDefinition.Property, out var json) ? PipelineDefinition.Parse(json)
            : PipelineDefinition.Of(context.Config.Given, context.Capture.Given);

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation)
    {
        var rules = _definition.Rules.ToDictionary(it => it.Key, it => $"{it.Value.Name} {it.Value.Where}");
        await _output.ReadAsync(rules, cancellation);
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
                LeaveToCopy(table.FullName, change.Offset);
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

    public CopyReason? CopyReasonAfter(Migration migration) => ObstacleOf(migration)
        ?? (_definition.ResendRows == true && migration is { Before: not null, After: not null, IsDeparture: false }
            && migration.Changes.HasAny(Alterations.FillColumn | Alterations.RenameColumn)
            ? CopyReasons.Republished : null);

    public Task<IReadOnlyList<string>> LostAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        AwaitsCopy = false;
        return Task.FromResult<IReadOnlyList<string>>(
            [.. tables.Select(it => it.FullName).Where(_output.Progress.Unfilled.Contains)]);
    }

    public CopyReason? CopyReasonOf(string table) => CopyReasons.Undescribed;

    public void LeaveToCopy(string table, long offset)
    {
        AwaitCopy(table);
        _output.Progress.Omit(table, offset);
    }

    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        await _output.DrainAsync(cancellation);
        await NoteOmittedAsync(cancellation);
        var unreplayed = await _output.UnreplayedAsync(cancellation);
        _output.BeginEpoch();
        foreach (var table in order.WithoutPartial().Tables.Select(it => it.Table.Names).Concat(order.Dropped))
        {
            _output.Progress.Unfilled.Remove(table.FullName);
            if (!unreplayed.Contains(table.Topic))
                _output.Progress.Incomplete.Remove(table.FullName);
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
    /// <param name="record">Null if the change cannot be converted.</param>
    /// <param name="change">Null for a copy.</param>
    private static string? OperationOf(SinkRecord? record, ChangeEntry? change) => record?.Operation
        ?? (change is null ? "r" : PlainEvent.OperationOf(change.Record.Value) is not '\0' and var op ? $"{op}" : null);

    /// <summary>Why the event of a migration cannot replace a copy. A transform may change a new column's constant.
    /// </summary>
    private CopyReason? ObstacleOf(Migration migration) => TableEvents.CopyReasonAfter(migration)
        ?? (migration.Changes.HasFlag(Alterations.FillColumn) && !SinkPipeline.OnlyRoutes(context.Config)
            ? CopyReasons.ChangedRows : null);

    private string NameOf(string table) => _definition.Rules.GetValueOrDefault(table)?.Name ?? table;

    /// <summary>After --move-rules, the changes under a table's former name would escape its filter.</summary>
    private bool HasLostRule(string table) =>
        _output.Progress.Ruled.Contains(table) && !_definition.Rules.ContainsKey(table);

    /// <param name="change">Null for a copy, whose version is below those of the changes that follow it.</param>
    private string VersionOf(ChangeEntry? change) =>
        EventBody.VersionOf(_output.Progress.Epoch, change is null ? 0 : change.Offset + 1);

    private void AwaitCopy(string table)
    {
        _beforeOmission = Durable;
        AwaitsCopy = true;
        _output.Progress.Unfilled.Add(table);
    }

    /// <summary>Their number is final once the changes up to a copy's view are written.</summary>
    private async Task NoteOmittedAsync(CancellationToken cancellation)
    {
        if (_output.Progress is not { Checkpoint.Position: var position, Omitted: var omitted, Epoch: var epoch })
            return;
        foreach (var (table, (count, _)) in omitted)
        {
            var events = $"{MissedEvents.Counted(count, table)}, because its row filter could not be applied to them";
            await new MissedEvents(context).NoteAsync($"{epoch} {table}", table, events, position, cancellation);
        }
        omitted.Clear();
    }

    private async Task WriteRowAsync(JournalTable table, ChangeEntry row, bool isCopied, CancellationToken cancellation)
    {
        var (_, _, record, failure) = _records.Convert(table, row, row.Offset);
        var change = isCopied ? null : row;
        var stamp = new EventStamp(
            table.FullName, NameOf(table.FullName), VersionOf(change), OperationOf(record, change))
        { HasOldValues = _sendsOldValues };
        if (failure is not null)
            await _output.RejectAsync(table, failure with { Raw = LetterOf(row, stamp) }, cancellation);
        if (record is not { Kind: not ChangeKind.Skip })
            return;

        // Only the receiver has the unchanged values of a row that gets another key, so it must move that row.
        // The delete of its old key is missing if --operations leaves deletes out.
        if (record.HasUnchangedFields && record.Raw.Header(OldKey) is not null)
            stamp = stamp with { OldKey = _departure?.Key ?? EventBody.KeyIn(record, OldKey) };
        if (await EventOfAsync(table, row, record, stamp, cancellation) is not { } next)
            return;
        next = next with { Change = change };
        if (stamp.OldKey is not null)
            _departure = null;
        await SendDepartureAsync(cancellation);
        if (record.Kind == ChangeKind.Delete && record.Raw.Header(NewKey) is not null)
            _departure = next;
        else
            await _output.AddAsync(next, cancellation);
    }

    /// <summary>Returns null if the record has become a dead letter.</summary>
    private async ValueTask<TableEvent?> EventOfAsync(
        JournalTable table, ChangeEntry row, SinkRecord record, EventStamp stamp, CancellationToken cancellation)
    {
        try
        {
            return new TableEvent(table, stamp.BodyOf(record), record.Raw)
            {
                Letter = () => LetterOf(row, stamp),
                Key = EventBody.KeyOf(record),
                IsBarrier = record.Kind == ChangeKind.Truncate || stamp.OldKey is not null,
            };
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            var culprit = context.Config[SinkProperties.ConnectorClass];
            var failure = new RecordFailure(record.Partition, LetterOf(row, stamp), RecordFailure.Put, culprit, e);
            await _output.RejectAsync(table, failure, cancellation);
            return null;
        }
    }

    /// <summary>A truncate gets no stamp, because its replay would remove later rows.</summary>
    private ReadRecord LetterOf(ChangeEntry row, EventStamp stamp) =>
        stamp.Operation == "t" ? row.Record : stamp.AddTo(row.Record, _definition);

    private Task SendDepartureAsync(CancellationToken cancellation) =>
        Interlocked.Exchange(ref _departure, null) is { } delete ? _output.AddAsync(delete, cancellation)
            : Task.CompletedTask;

    private async Task MigrateAsync(
        JournalTable table, Migration migration, ChangeEntry change, CancellationToken cancellation)
    {
        await SendDepartureAsync(cancellation);
        if (_output.Progress.Has(change.Offset) || migration is not { Before: { } before, IsDeparture: false })
            return;
        var fills = migration.Changes.HasFlag(Alterations.FillColumn) && ObstacleOf(migration) is null;
        var filled = fills ? _records.FillOf(table, migration, change)?.Row : null;
        if (TableEvents.Of(migration, filled, VersionOf(change), change.Record.Timestamp, NameOf) is not { } body)
            return;

        // An earlier change may still be given up under the former name.
        await _output.DrainAsync(cancellation);
        MoveMarks(before.FullName, migration.After?.FullName);
        if (fills && filled is null)
            AwaitCopy(table.FullName);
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
        private IEnumerable<JournalTable> Replaced =>
            Sent.Where(it => !it.IsPartial).Select(it => it.Names).Where(it => !order.Archives.Contains(it.FullName));

        private IEnumerable<ViewTable> Sent =>
            order.Tables.Select(it => it.Table).Where(it => !order.Of(it.Names.FullName).SendsNoRows);

        public async Task StageAsync(CancellationToken cancellation)
        {
            await target.AnnounceAsync("copy.begin", Replaced, cancellation);
            foreach (var table in Sent)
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
