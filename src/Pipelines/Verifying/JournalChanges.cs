using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Verifying;

namespace Millrace.Pipelines.Verifying;

/// <summary>Tells a comparison which keys have changed since the position that its pass has read last. Single use.
/// </summary>
internal sealed class JournalChanges : IAsyncDisposable
{
    private readonly VerificationPass _pass;
    private readonly PlannedRows _planned;
    private readonly RowComparison _rows;
    private readonly ChangedRows _changed;
    private readonly StoreRows? _store;
    private readonly IJournal _journal;
    private readonly IJournalReader? _changes;
    private readonly CancellationTokenSource _ended = new();
    private Task<IReadOnlyList<JournalEntry>>? _reading;
    private long _offset;

    public JournalChanges(VerificationPass pass, PlannedRows planned, ISinkReader reader, RowComparison rows)
    {
        (_pass, _planned, _rows, _changed) = (pass, planned, rows, new ChangedRows(reader, rows));
        _store = reader as StoreRows;
        _journal = pass.Connectors.JournalOf(pass.Capture);
        _changes = pass is { IsStalled: false, Position: { } start }
            ? _journal.ReadAfter(start, JournalContent.Rows) : null;
        _offset = pass.Position?.Offset ?? 0;
    }

    /// <summary>Takes the entries that have arrived, and waits for those before an offset.</summary>
    public async Task ReadAsync(long until, CancellationToken cancellation)
    {
        while (_changes is not null && ((_reading ??= _changes.ReadAsync(_ended.Token)).IsCompleted || _offset < until))
        {
            foreach (var entry in await _reading.WaitAsync(cancellation))
            {
                if (entry is CommitEntry commit)
                    _offset = commit.Position.Offset;
                else if (entry is ChangeEntry { Table: { } table } change)
                    Take(table, change);
            }
            _reading = null;
        }
    }

    /// <summary>After the rows are read: waits for the target, and takes all changes until then.</summary>
    public Task ExplainAsync(CancellationToken cancellation) => _changed.ExplainAsync(async () =>
    {
        await _pass.CatchUpAsync(cancellation);
        await ReadAsync(_pass.Position?.Offset ?? 0, cancellation);
        return _pass.IsStalled ? null : _pass.Position?.Offset;
    }, cancellation);

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await (_reading ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ended.Dispose();
        _changes?.Dispose();
        _journal.Dispose();
    }

    private void Take(JournalTable table, ChangeEntry change)
    {
        if (_planned.Records.Convert(table, _planned.Shown(change)).Record is not { } record)
            return;
        foreach (var topic in _store?.TopicsChangedBy(table, record) ?? [])
            _rows.Changed(topic, id: null);
        if (record.Kind == ChangeKind.Truncate || change.Migration is not null)
            _rows.Changed(record.Topic, id: null);
        else if (_rows.KeyOf(record) is { } key)
            _changed.Add(record, key, after: _offset);
    }
}
