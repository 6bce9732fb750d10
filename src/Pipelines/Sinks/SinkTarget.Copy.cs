using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Sinks;

// The copy of tables. It writes each row over the old one, and then deletes the keys that it has not written.
internal sealed partial class SinkTarget
{
    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        if (order.Jobs > 1 && _context.Config.Given.ContainsKey(PipelineSettings.JobsProperty))
            _context.Found(new Finding("jobs_ignored", "--jobs has no effect: this target copies one table at a time",
                "none is needed")
            { Severity = Severity.Hint });
        var tables = order.Tables.Select(table => table.Table.Names).ToList();
        await AssignAsync(tables.ConvertAll(table => table.Topic), cancellation);
        var filled = await FilledAsync(tables, order, cancellation);
        foreach (var table in tables)
        {
            _owners.Claim(table, PlaceOf(table), order);
            _progress.Restart(table.Topic);
        }
        foreach (var migration in order.Missed)
            ReportChangedKey(migration);
        await _owners.StoreAsync(cancellation);
        await _places.AddAsync(tables.Select(NameOf), cancellation);
        await _progress.NoteAsync(cancellation);
        return new Copy(this, order, filled);
    }

    /// <summary>Returns the tables that may have rows in the target.</summary>
    private async Task<HashSet<JournalTable>> FilledAsync(
        List<JournalTable> tables, CopyOrder order, CancellationToken cancellation)
    {
        var filled = new HashSet<JournalTable>();
        await using var reader = await _sink.OpenReaderAsync(_context.Config, cancellation);
        foreach (var table in tables)
        {
            var place = PlaceOf(table);
            var isNew = order.Foreign.Contains(table.FullName) && !_owners.IsKnown(place);

            // A sweep reads all keys anyway, so they are not counted before it.
            var hasRows = !isNew;
            if (reader is not null && (isNew || !_writer.Current.SweepsKeys))
                hasRows = await reader.HasRowsAsync(_records.RoutedTopicOf(table), cancellation);
            else if (KeepsHistory)
                hasRows &= _owners.IsKnown(place) || !order.Incomplete.Contains(table.FullName);
            if (hasRows && isNew)
                throw TableRecords.NotEmpty(table, place);
            if (hasRows)
                filled.Add(table);
            order.Progress.Advance(table.FullName, 0);
        }
        return filled;
    }

    private async Task CopyAsync(ViewTable source, CopyOrder order, bool isFilled, CancellationToken cancellation)
    {
        var table = source.Names;
        var mayDelete = isFilled && !KeepsHistory && AppliesTruncates(table);
        var other = mayDelete ? await _places.FindOtherAsync(NameOf(table), cancellation) : null;
        mayDelete &= other is null;
        var copied = mayDelete && _writer.Current.SweepsKeys
            ? new CopiedKeys(() => order.Progress.Advance(table.FullName, 0)) : null;
        var emptiesFirst = mayDelete && copied is null && order.Incomplete.Contains(table.FullName);
        if (emptiesFirst)
            await TruncateAsync(table, null, cancellation);
        var count = 0L;
        await foreach (var rows in order.View.ReadAsync(source, null, cancellation))
        {
            if (rows.Count > 0)
                await WriteAsync(table, rows, copied, cancellation);
            await FlushAsync(isFinal: false, cancellation);
            order.Progress.Advance(table.FullName, rows.Count);
            count += rows.Count;
        }
        if (!isFilled || emptiesFirst)
            return;
        if (mayDelete && (copied is not null || count == 0))
            await TruncateAsync(table, copied, cancellation);
        else if (other is not null)
            Warn("target_shared", $"pipeline {other} also writes {PlaceOf(table)}, so the copy of table "
                + $"{table.FullName} has deleted no rows there, and equal keys replace each other",
                "give one of the tables another name with --rename");
        else
            ReportOldRows(table.FullName);
        if (!KeepsHistory && !order.Incomplete.Contains(table.FullName))
            _context.Repaired(table.FullName, count + (copied?.Extra ?? 0));
    }

    private async Task TruncateAsync(JournalTable table, CopiedKeys? kept, CancellationToken cancellation)
    {
        var partition = new TopicPartition(table.Topic, 0);
        var offset = await _progress.TakeAsync(table.Topic, 1, cancellation);
        var raw = new ReadRecord(0, offset, DateTimeOffset.UtcNow, null, null, []);
        var empty = new Struct(Schema.Struct("truncate", null), []);
        var record = new SinkRecord(partition, raw, default, (empty.Schema, Value.Of(empty)))
        {
            Kind = ChangeKind.Truncate,
            Topic = _records.RoutedTopicOf(table),
        };
        await _writer.WriteAsync(table, [new SinkItem(partition, offset + 1, record)], kept, cancellation);
    }

    private void ReportOldRows(string table)
    {
        if (KeepsHistory)
            Warn("rows_repeated", $"table {table} was copied again, so the target has got its rows once more, with op "
                + "r. It has got no delete for a row that was removed while the table was not followed",
                "derive the table's present rows from its last copy and the changes after that");
        else
            Warn("rows_left_behind", $"table {table} was copied again, but this target's keys cannot be listed, so it "
                + "keeps the rows that only it has", $"empty its table there, and run {ResyncCommand(table)}");
    }

    private sealed class Copy(SinkTarget target, CopyOrder order, HashSet<JournalTable> filled) : ITableCopy
    {
        public bool RunsBesideWrites => false;

        public async Task StageAsync(CancellationToken cancellation)
        {
            foreach (var table in order.Tables.Select(described => described.Table))
                await target.CopyAsync(table, order, filled.Contains(table.Names), cancellation);
        }

        public Task SwitchAsync(CancellationToken cancellation) => Task.CompletedTask;

        public async Task FinishAsync(CancellationToken cancellation)
        {
            foreach (var table in order.Tables.Select(described => described.Table.Names))
            {
                await target.HasSameTableAsync(table, cancellation);
                order.Progress.Advance(table.FullName, 0);
            }
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
