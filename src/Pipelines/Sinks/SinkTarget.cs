using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// A pipeline's target that is written through a sink's task. It has no transactions: readers see each change when
/// the sink has written it. The checkpoint is in the notes, and <see cref="SinkProgress"/> makes a replay harmless.
/// </summary>
internal sealed partial class SinkTarget : ITarget
{
    private const string TruncateSkipped = "truncate_skipped", LeftBehind = "rows_left_behind";

    private readonly ISink _sink;
    private readonly TargetContext _context;
    private readonly SinkNotes _notes;
    private readonly SinkProgress _progress;
    private readonly SinkWriter _writer;
    private readonly TableRecords _records;
    private readonly TableOwners _owners;
    private readonly SharedPlaces _places;
    private readonly StoreClaims _claims;
    private readonly UsersRows _usersRows;
    private readonly MixedIds? _ids;
    private readonly HashSet<string> _claimed = [];

    private SinkTarget(ISink sink, TargetContext context)
    {
        (_sink, _context) = (sink, context);
        _notes = new SinkNotes(context.Notes);
        _progress = new SinkProgress(_notes, context.Config[SinkProperties.VersionEpoch]);
        _writer = new SinkWriter(sink, context, topic => _notes[topic].Limit) { HasGotAllColumns = HasGotAllColumns };
        _ids = sink.IsKeyed(context.Config) && SinkPipeline.FlattensDocuments(context.Config) ? new(context) : null;
        _records = NewRecords();
        _owners = new TableOwners(context);
        _places = new SharedPlaces(context);
        _claims = new StoreClaims(sink, context, _writer);
        _usersRows = new UsersRows(sink, context, CountAsync);
        var isKeyed = sink.IsKeyed(context.Config);
        Abilities = new() { KeepsHistory = !isKeyed, CarriesRenames = isKeyed, OverwritesKeptTables = true };
    }

    public JournalPosition? Durable => _progress.Durable;

    public TargetAbilities Abilities { get; }

    private bool KeepsHistory => Abilities.KeepsHistory;

    public bool MayBeOwn { get; private set; }

    /// <summary>Opens a sink's own target, or else one over its tasks.</summary>
    public static async Task<ITarget> OpenAsync(ISink sink, TargetContext context, CancellationToken cancellation) =>
        (sink is ITargetFactory own ? await own.OpenTargetAsync(context, cancellation) : null)
        ?? new SinkTarget(sink, context);

    /// <summary>Removes the claims and the offsets of a pipeline that is deleted from its target.</summary>
    public static async Task ForgetAsync(ISink sink, TargetContext context, CancellationToken cancellation)
    {
        await StoreClaims.ForgetAsync(sink, context, cancellation);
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
        await _claims.ReadAsync(cancellation);
        await (_ids?.ReadAsync(cancellation) ?? Task.CompletedTask);
        await _writer.OpenAsync(_notes.Topics.Keys, cancellation);
        await Rules.Known.ReadAsync(cancellation);
        await UndoRenamesAsync(cancellation);
        if (_notes.HasOffsets && !(_writer.HasMark && _progress.Fits(_writer.Stored)))
            _progress.Reset(_writer.Stored);

        // A loss is noted before a new mark hides it.
        await _progress.NoteAsync(cancellation);
        var hadMark = _writer.HasMark;
        if (_notes.Checkpoint is null && !_writer.HasMark)
            await _writer.MarkAsync(cancellation);
        _notes.HasOffsets = _writer.HasMark;
        MayBeOwn = hadMark || !_writer.HasMark;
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

        // The commit of a migration or a switch has a state, and so is durable.
        var vacated = _altered.Where(topic => _notes[topic].Rename is { TableId: null }).ToList();
        EndAlterations();
        await _progress.NoteAsync(cancellation);
        foreach (var topic in vacated)
            await ForgetOffsetAsync(topic, cancellation);
        await DropAsync(Rules.TakeRetired(), cancellation);
        if (state is not null)
            await _claims.FollowAsync(state, cancellation);
    }

    public async Task<IRowScanner?> OpenScannerAsync(CancellationToken cancellation) =>
        (IRowScanner?)await _sink.OpenReaderAsync(_context.Config, cancellation);

    public Task PublishAsync(CancellationToken cancellation) => FlushAsync(isFinal: true, cancellation);

    public Task<string?> ActivityAsync(CancellationToken cancellation) =>
        Task.FromResult(_writer.IsInSlowCall ? "the target commits or deletes many rows" : null);

    public ValueTask DisposeAsync()
    {
        _usersRows.Dispose();
        _claims.Dispose();
        return _writer.DisposeAsync();
    }

    private TableRecords NewRecords() => new(_sink, _context.Config, _context) { Ids = _ids };

    private async Task ApplyAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        var start = 0;
        for (var i = 0; i < changes.Count && !KeepsHistory; i++)
        {
            if (changes[i] is not { Migration: { } migration, Table: { } table })
                continue;
            await ApplyRowsAsync(changes.Take(start..i), cancellation);
            start = i + 1;
            RequireNoConflict(migration);
            var renames = Rules.RenamesInPlace(migration);
            var alters = await Rules.TakeAsync(migration, cancellation);
            if (renames)
                await RenameAsync(table, migration, changes.Skip(start), cancellation);
            await RequireNoObstacleAsync(table, migration, changes[i], cancellation);
            if (!alters)
                continue;
            await ClaimAsync(table, cancellation);
            if (SharesTables)
                await ExtendAsync(
                    table, _records.Describe(table, migration.Table, changes[i].Record), layout: null, cancellation);
            else
                await AlterAsync(table, Rules.Drops.Followed(migration), changes[i], cancellation);
        }
        await ApplyRowsAsync(changes.Skip(start), cancellation);
    }

    private async Task ApplyRowsAsync(IEnumerable<ChangeEntry> changes, CancellationToken cancellation)
    {
        foreach (var rows in changes.GroupBy(change => change.Table))
        {
            if (rows.Key is not { } table || !TakesRowsOf(table, rows))
                continue;
            await ClaimAsync(table, cancellation);
            await WriteAsync(table, [.. rows], kept: null, cancellation);
        }
    }

    private bool TakesRowsOf(JournalTable table, IEnumerable<ChangeEntry> rows)
    {
        if (Rules.WhyOutdated(table.FullName) is not { } reason)
            return true;
        if (_owners.IsKnown(PlaceOf(table)) && (Rules.MayKeepRows(table) || !TrySkip(table, rows)))
            throw TableRefusedException.CopyFirst(table.FullName, reason);
        return false;
    }

    /// <summary>Returns whether the copy of an outdated table can stand for these changes.</summary>
    private bool TrySkip(JournalTable table, IEnumerable<ChangeEntry> rows) => !Rules.MayKeepUsersRows(table.FullName)
        || rows.Select(row => _records.Convert(table, row.Record).Record).OfType<SinkRecord>()
            .All(change => _usersRows.TrySkip(table.FullName, change));

    private async ValueTask ClaimAsync(JournalTable table, CancellationToken cancellation)
    {
        if (!_claimed.Add(table.FullName))
            return;
        if (!_owners.IsKnown(PlaceOf(table)))
            await _claims.ClaimAsync([Owned(table)], cancellation);
        _owners.Claim(Owned(table));
        await _owners.StoreAsync(cancellation);
        if (!_writer.Has(table.Topic))
            await AssignAsync([table.Topic], cancellation);
    }

    private async Task WriteAsync(
        JournalTable table, IReadOnlyList<ChangeEntry> rows, KeptValues? kept, CancellationToken cancellation)
    {
        var first = await _progress.TakeAsync(table.Topic, rows.Count, cancellation);
        var items = new SinkItem[rows.Count];
        for (var i = 0; i < items.Length; i++)
        {
            items[i] = _records.Convert(table, rows[i], first + i);
            if (items[i].Record is { Kind: ChangeKind.Truncate } && !KeepsHistory
                && !await PassesTruncateAsync(table, rows[i], cancellation))
                items[i] = new SinkItem(items[i].Partition, items[i].To);
        }
        if (kept is not null)
        {
            var marked = new Queue<SinkRecord>(
                await kept.MarkAsync(items.Select(item => item.Record).OfType<SinkRecord>(), cancellation));
            items = Array.ConvertAll(items, it => it.Record is null ? it : it with { Record = marked.Dequeue() });
        }
        await _writer.WriteAsync(table, items, cancellation);
    }

    private async Task<bool> PassesTruncateAsync(JournalTable table, ChangeEntry change, CancellationToken cancellation)
    {
        if (!AppliesTruncates(table))
            ReportKeptRows(TruncateSkipped, table.FullName,
                $"a truncate of {table.FullName} was skipped, so the target keeps its rows",
                "enable truncates in the sink or delete those rows from the target");
        else if (!await _context.Kept.FollowsTruncateAsync(table, change.Record, cancellation))
            return false;
        else if (await _claims.FindRivalAsync([Owned(table)], cancellation) is { } rival)
            throw SharedPlaces.TruncateRefusal(rival, PlaceOf(table), table.FullName);
        else if (await _places.FindOtherAsync(NameOf(table), cancellation) is { } other)
        {
            if (other.IsPipeline)
                throw SharedPlaces.TruncateRefusal(other.Name, PlaceOf(table), table.FullName);
            ReportKeptRows(TruncateSkipped, table.FullName,
                $"a truncate of {table.FullName} was skipped, because {other} also writes {PlaceOf(table)}",
                SharedPlaces.Separate);
            return false;
        }
        (_writer.Current as ITableSinkTask)?.BeforeTruncate(WithNotes(_records.Describe(table), table));
        return true;
    }

    private async Task FlushAsync(bool isFinal, CancellationToken cancellation)
    {
        await (_ids?.StoreAsync(cancellation) ?? Task.CompletedTask);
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

    private OwnedTable Owned(JournalTable table) => new(table, PlaceOf(table), _records.RoutedTopicOf(table));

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

    /// <summary>Reports rows that the source has removed. They are wrong unless the target is an archive.</summary>
    private void ReportKeptRows(string name, string table, string problem, string fix) => _context.Found(
        Finding.Wrong(name, table, problem, $"{fix}, and run " + Remedy.Resync(_context.Config.Name, table)) with
        {
            IsWrong = !_context.Deletions.SkipsDeletes,
        });

    /// <summary>Call it when a copy has left a table only the source's rows.</summary>
    private void WithdrawKeptRows(string table) => _context.Withdraw(
        it => it.Name is TruncateSkipped or LeftBehind or SharedPlaces.FindingName && (it.Table ?? table) == table);

    private void Warn(string name, string? table, string problem, Remedy remedy) =>
        _context.Found(new Finding(name, problem, remedy) { Severity = Severity.Hint, Table = table });
}
