using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// A pipeline's target that is written through a sink's task. It has no transactions: readers see each change when
/// the sink has written it. The checkpoint is in the notes, and <see cref="SinkProgress"/> makes a replay harmless.
/// </summary>
internal sealed partial class SinkTarget : ITarget
{
    /// <summary>Each table costs a request, so they take turns.</summary>
    private const int TablesPerCheck = 20;

    private readonly ISink _sink;
    private readonly TargetContext _context;
    private readonly SinkNotes _notes;
    private readonly SinkProgress _progress;
    private readonly SinkWriter _writer;
    private readonly TableRecords _records;
    private readonly TableOwners _owners;
    private readonly SharedPlaces _places;
    private readonly HashSet<string> _claimed = [];
    private long _checks;

    private SinkTarget(ISink sink, TargetContext context)
    {
        (_sink, _context) = (sink, context);
        _notes = new SinkNotes(context.Notes);
        _progress = new SinkProgress(_notes, context.Config[SinkProperties.VersionEpoch]);
        _writer = new SinkWriter(sink, context, topic => _notes[topic].Limit);
        _records = new TableRecords(sink, context.Config, context);
        _owners = new TableOwners(context);
        _places = new SharedPlaces(context);
        KeepsHistory = !sink.IsKeyed(context.Config);
    }

    public JournalPosition? Durable => _progress.Durable;

    public bool KeepsHistory { get; }

    public static Task<ITarget> OpenAsync(ISink sink, TargetContext context, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        return Task.FromResult<ITarget>(new SinkTarget(sink, context));
    }

    /// <summary>Removes the offsets of a pipeline that is deleted from its target.</summary>
    public static async Task ForgetAsync(ISink sink, TargetContext context, CancellationToken cancellation)
    {
        var notes = new SinkNotes(context.Notes);
        await notes.ReadAsync(cancellation);
        await using var task = await sink.OpenAsync(SinkWriter.ContextOf(context), cancellation);
        await task.SetOffsetsAsync(
            SinkWriter.PartitionsOf(notes.Topics.Keys).ToDictionary(id => id, long? (_) => null), cancellation);
    }

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation)
    {
        await _notes.ReadAsync(cancellation);
        await _owners.ReadAsync(cancellation);
        await _writer.OpenAsync(_notes.Topics.Keys, cancellation);
        if (_notes.HasOffsets && !(_writer.HasMark && _progress.Fits(_writer.Stored)))
            _progress.Reset(_writer.Stored);

        // A loss is noted before a new mark hides it.
        await _progress.NoteAsync(cancellation);
        if (_notes.Checkpoint is null && !_writer.HasMark)
            await _writer.MarkAsync(cancellation);
        _notes.HasOffsets = _writer.HasMark;
        return _notes.Checkpoint;
    }

    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        await ApplyAsync(changes, cancellation);
        await FlushAsync(isFinal: false, cancellation);
    }

    public async Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation)
    {
        await ApplyAsync(changes, cancellation);
        _progress.Commit(position, state);
        await FlushAsync(isFinal: state is not null, cancellation);
        if (state is null && !_progress.IsNoteDue)
            return;
        await _writer.RequireOffsetsAsync(cancellation);
        await _progress.NoteAsync(cancellation);
    }

    /// <summary>A list of changes has a new table's rows as its inserts, and keeps old rows as they were.</summary>
    public bool NeedsRows(Migration migration) => KeepsHistory
        ? migration is { IsDeparture: false } and ({ FillsRows: true } or { RenamesTable: true })
        : TableRecords.AreOutdatedBy(migration);

    public async Task<IReadOnlyList<string>> LostAsync(
        IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        await _places.SetAsync(tables.Select(NameOf), cancellation);
        var lost = new List<string>();
        for (var i = 0; i < Math.Min(tables.Count, TablesPerCheck); i++)
        {
            var table = tables[(int)(_checks++ % tables.Count)];
            if (!await HasSameTableAsync(table, cancellation))
                lost.Add(table.FullName);
        }
        return lost;
    }

    public Task<string?> ActivityAsync(CancellationToken cancellation) =>
        Task.FromResult(_writer.IsInSlowCall ? "the target commits or deletes many rows" : null);

    public ValueTask DisposeAsync() => _writer.DisposeAsync();

    private async Task ApplyAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        foreach (var ofTable in changes.GroupBy(change => change.Table))
        {
            foreach (var migration in ofTable.Select(change => change.Migration).OfType<Migration>())
                ReportChangedKey(migration);
            var rows = ofTable.Where(change => change.Migration is null || KeepsHistory).ToList();
            if (ofTable.Key is not { } table || rows.Count == 0)
                continue;
            if (_claimed.Add(table.FullName))
            {
                _owners.Claim(table, PlaceOf(table));
                await _owners.StoreAsync(cancellation);
                if (!_writer.Has(table.Topic))
                    await AssignAsync([table.Topic], cancellation);
            }
            await WriteAsync(table, rows, null, cancellation);
        }
    }

    private async Task WriteAsync(
        JournalTable table, IReadOnlyList<ChangeEntry> rows, CopiedKeys? copied, CancellationToken cancellation)
    {
        var first = await _progress.TakeAsync(table.Topic, rows.Count, cancellation);
        var items = new SinkItem[rows.Count];
        for (var i = 0; i < items.Length; i++)
        {
            items[i] = _records.Convert(table, rows[i].Record with { Offset = first + i });

            // The offset includes version.epoch already.
            if (items[i].Record is { } record && record.Version != record.Offset)
                items[i] = items[i] with { Record = record with { Version = record.Offset } };
            if (items[i].Record is { Kind: ChangeKind.Truncate } && !KeepsHistory)
                await CheckTruncateAsync(table, cancellation);
        }
        await _writer.WriteAsync(table, items, copied, cancellation);
    }

    private async Task CheckTruncateAsync(JournalTable table, CancellationToken cancellation)
    {
        if (!AppliesTruncates(table))
            Warn("truncate_skipped", $"a truncate of {table.FullName} was skipped, so the target keeps its rows",
                "delete those rows from the target, and enable truncates in the sink");
        else if (await _places.FindOtherAsync(NameOf(table), cancellation) is { } other)
            throw new TableRefusedException(table.FullName, $"a truncate of {table.FullName} would empty "
                + $"{PlaceOf(table)}, which also has the rows of pipeline {other}. First delete the truncated rows");
    }

    private async Task FlushAsync(bool isFinal, CancellationToken cancellation)
    {
        await _writer.FlushAsync(isFinal, cancellation);
        _progress.Advance(_writer.IsDurable);
    }

    /// <summary>Opens a new task, which also knows nothing of tables that have been dropped since.</summary>
    private async Task AssignAsync(List<string> topics, CancellationToken cancellation)
    {
        await FlushAsync(isFinal: true, cancellation);
        await _writer.OpenAsync(topics, cancellation);
        foreach (var topic in topics.Where(topic => !_notes.Topics.ContainsKey(topic)))
            _notes[topic] = new Numbering(0, _writer.Stored.GetValueOrDefault(new(topic, 0)), IsWritten: false);
    }

    /// <summary>A write creates a dropped table again, so only its id shows the loss. The first id is noted.</summary>
    private async Task<bool> HasSameTableAsync(JournalTable table, CancellationToken cancellation)
    {
        var id = await _writer.Current.TableIdAsync(_records.RoutedTopicOf(table), cancellation);
        if (id is not null && _notes[table.Topic].TableId is null)
            _notes[table.Topic] = _notes[table.Topic] with { TableId = id };
        return id == _notes[table.Topic].TableId;
    }

    private bool AppliesTruncates(JournalTable table) => NameOf(table) is { AppliesTruncates: true, IsRouted: false };

    private string PlaceOf(JournalTable table) =>
        NameOf(table) is { IsRouted: false } name ? name.Stored : table.FullName;

    private SinkTargetName? NameOf(JournalTable table)
    {
        try
        {
            return _writer.Current.TargetOf(_records.RoutedTopicOf(table), null);
        }
        catch (Exception invalid) when (RecordFailure.IsOfRecord(invalid))
        {
            throw TableRecords.Refusal(table, "", invalid.Message, invalid);
        }
    }

    /// <summary>The targets that buffer have tables, which keep the key that they were created with.</summary>
    private void ReportChangedKey(Migration migration)
    {
        if (migration is not { Before: { } before, After: { } after } || before.Key.SequenceEqual(after.Key))
            return;
        if (_writer.Buffers && !KeepsHistory)
            Warn("key_changed", $"the key of table {after.FullName} changes from ({string.Join(", ", before.Key)}) to "
                + $"({string.Join(", ", after.Key)}), and its table in the target keeps the former one",
                $"drop that table, and run {ResyncCommand(after.FullName)}");
    }

    private string ResyncCommand(string table) =>
        $"'millrace pipeline resync {_context.Config.Name} --tables {table}'";

    private void Warn(string name, string problem, string cure) =>
        _context.Found(new Finding(name, problem, cure) { Severity = Severity.Hint });
}
