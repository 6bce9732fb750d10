using Millrace.Client;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

// Alters and drops tables, and notices those that the target has lost.
internal sealed partial class SinkTarget
{
    /// <summary>Each table costs a request, so they take turns after a session's first check.</summary>
    private const int TablesPerCheck = 20;

    /// <summary>The topics whose tables this session has altered since its last commit.</summary>
    private readonly HashSet<string> _altered = [];
    private long _checks;
    private HashSet<string> _halfAltered = [];

    private ISinkTables? Tables => KeepsHistory ? null : _writer.Tables;

    private MigrationRules Rules => field ??= new(_context, _owners, Tables?.Limits, CountAsync);

    public CopyReason? CopyReasonAfter(Migration migration) => !KeepsHistory ? Rules.CopyReasonAfter(migration)
        : migration.IsDeparture ? null : CheapestStep.For(migration.Changes, FollowedAlterations.OfHistory).Reason;

    public bool IsHalfAltered(string table) => _halfAltered.Contains(table);

    public async Task<IReadOnlyList<string>> LostAsync(
        IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        await _places.SetAsync(tables.Union(_copied).Select(NameOf), cancellation);
        await DropAsync(await _owners.FollowAsync(tables, Owned, cancellation), cancellation);
        var lost = new HashSet<string>();
        var isFirst = _checks == 0;
        var count = isFirst ? tables.Count : Math.Min(tables.Count, TablesPerCheck);
        for (var i = 0; i < count; i++)
        {
            var table = tables[(int)(_checks++ % tables.Count)];
            await _writer.RunAsync(isSlow: i >= TablesPerCheck, async () =>
            {
                if (!await HasSameTableAsync(table, cancellation) || await IsFromPastAsync(table, cancellation))
                    lost.Add(table.FullName);
                else
                    await CheckUsersColumnsAsync(table, cancellation);
            }, cancellation);
        }
        _halfAltered = [.. tables.Where(it => _notes[it.Topic].IsAltering).Select(it => it.FullName).Except(lost)];
        lost.UnionWith(_halfAltered);
        await _claims.RenewAsync(tables.Where(it => !lost.Contains(it.FullName)).Select(Owned), cancellation);
        if (isFirst || lost.Count > 0)
            await DropReturnedAsync(cancellation);
        return [.. lost];
    }

    /// <summary>Drops tables that a restore has brought back. Their offsets or ids tell them from a user's.</summary>
    private async Task DropReturnedAsync(CancellationToken cancellation)
    {
        var returned = new List<OwnedTable>();
        foreach (var table in _owners.Tables.Where(it => it.Fate == TableFate.Gone && !_owners.IsKnown(it.Place)))
        {
            // In a target that still has its checkpoint, it is the user who has given a table its former name.
            if (table.IsMoved && _notes.Checkpoint is not null)
                continue;
            if (table.TableId is null ? _writer.Stored.ContainsKey(new(table.Names.Topic, 0))
                : table.TableId == await IdOfAsync(table, cancellation))
                returned.Add(table);
        }
        await DropAsync(returned, cancellation);
    }

    /// <summary>The tables of the sink, if this one has only the pipeline's rows, and so may be replaced.</summary>
    private async Task<ISinkTables?> TablesForAsync(JournalTable table, CancellationToken cancellation) =>
        !SharesTables && AppliesTruncates(table) && _records.HasOnePlace(table)
        && await _places.FindOtherAsync(NameOf(table), cancellation) is null ? Tables : null;

    /// <summary>After a crash, earlier rows would not fit the altered table, so a note then has it copied.</summary>
    private async Task AlterAsync(
        JournalTable table, Migration migration, ChangeEntry change, CancellationToken cancellation)
    {
        if (Tables is null)
            return;
        var tables = await TablesForAsync(table, cancellation);
        var rewritesRows = tables?.HasNamesInRows == true
            && migration.Changes.HasAny(Alterations.RenameColumn | Alterations.FillColumn);
        if (rewritesRows && !Rules.HasPlainRecords(migration))
            throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.NotInPlace);
        var after = WithNotes(_records.Describe(table, migration.Table, change.Record), table);
        var renamed = migration.Kept.Where(it => it.Old.Name != it.New.Name && after.Row?.IndexOf(it.New.Name) >= 0);
        after = after with { Renames = renamed.ToDictionary(it => it.Old.Name, it => it.New.Name) };
        if (Rules.Fills(table, migration) || (tables?.HasNamesInRows == true && after.Renames.Count > 0))
        {
            // A fill may meet a row twice, and must then not take a new field for the former one of its name.
            var reusesName = tables?.HasNamesInRows == true
                && after.Renames.Keys.Any(former => migration.Table.Find(former) is not null);
            if (tables is null || reusesName || _records.FillOf(table, migration, change) is not { } values
                || !await tables.CanFillAsync(after, values, cancellation))
                throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.NotInPlace);
            after = after with { Fill = await NumberFillAsync(table, values, cancellation) };
        }
        var isAltered = false;
        if (tables is not null && after.Row is not null)
        {
            await FlushAsync(isFinal: true, cancellation);
            _notes[table.Topic] = _notes[table.Topic] with { IsAltering = true };
            _altered.Add(table.Topic);
            await _progress.NoteAsync(cancellation);
            await _writer.RunAsync(isSlow: true,
                async () => isAltered = await tables.TryAlterAsync(after, migration, cancellation), cancellation);
        }
        if (!isAltered)
            throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.NotInPlace);
        await _writer.OpenAsync([], cancellation);
        if (after.Fill is not null)
            await AdvanceOffsetAsync(table, cancellation);
    }

    /// <summary>Stores a later offset after a step without records, so that a target that loses the step shows it.
    /// </summary>
    private async Task AdvanceOffsetAsync(JournalTable table, CancellationToken cancellation)
    {
        if (!_writer.HasMark)
            return;
        var version = await _progress.TakeAsync(table.Topic, 1, cancellation);
        await _writer.SkipAsync([(table.Topic, version + 1)], cancellation);
    }

    /// <summary>A fill has its own version, so that a late write of an earlier change cannot undo it.</summary>
    private async Task<RowFill> NumberFillAsync(JournalTable table, SinkRecord values, CancellationToken cancellation)
    {
        var version = await _progress.TakeAsync(table.Topic, 1, cancellation);
        await _writer.WriteAsync(table, [new SinkItem(values.Partition, version + 1)], cancellation);
        return new RowFill(values with { Version = version }, _writer.NoteProgress);
    }

    /// <summary>Call it just before the note that has a durable commit.</summary>
    private void EndAlterations()
    {
        foreach (var topic in _altered)
            _notes[topic] = _notes[topic] with { IsAltering = false, Rename = null };
        _altered.Clear();
    }

    private async Task DropAsync(List<OwnedTable> retired, CancellationToken cancellation)
    {
        if (retired.Count == 0 || Tables is not { } tables)
            return;
        await FlushAsync(isFinal: true, cancellation);
        foreach (var table in retired)
        {
            var id = await IdOfAsync(table, cancellation);
            _progress.Restart(table.Names.Topic);
            _writer.Forget(table.Names.Topic);
            await _progress.NoteAsync(cancellation);
            _context.Withdraw(finding => finding.IsWrong && finding.Table == table.Names.FullName);
            var dropped = WithNotes(NamesOf(table), NotedNamesOf(table));
            var isRenamed = table.Fate == TableFate.Renamed || table.IsMoved;
            if (isRenamed && await LeavesRenamedAsync(tables, table, dropped, cancellation))
                continue;
            var name = _writer.Current.TargetOf(table.RoutedTopic, null);
            if (name is { AppliesTruncates: true, IsRouted: false } && name.Stored == table.Place
                && await _places.FindOtherAsync(name, cancellation) is null
                && await _claims.FindRivalAsync([table], cancellation) is null)
            {
                await _writer.RunAsync(isSlow: true, () => tables.DropAsync(dropped, cancellation), cancellation);
                _context.Altered($"drop {table.Place}");
            }
            if (_writer.HasMark)
                await _writer.Current.SetOffsetsAsync(
                    new Dictionary<TopicPartition, long?> { [new(table.Names.Topic, 0)] = null }, cancellation);
            await _owners.ReleaseAsync(table with { TableId = id }, cancellation);
        }
        await _writer.OpenAsync([], cancellation);
    }

    private bool HasGotAllColumns(string topic) =>
        _notes[topic].IsLoaded && _records.DeliversAll && !_context.Deletions.PredatesDrops;

    /// <summary>A write creates a dropped table again, so only its id shows the loss. The first id is noted.</summary>
    private async Task<bool> HasSameTableAsync(JournalTable table, CancellationToken cancellation)
    {
        var id = await _writer.Current.TableIdAsync(_records.RoutedTopicOf(table), cancellation);
        if (id is not null && _notes[table.Topic].TableId is null)
            _notes[table.Topic] = _notes[table.Topic] with { TableId = id };
        return id == _notes[table.Topic].TableId;
    }

    private async Task<bool> IsFromPastAsync(JournalTable table, CancellationToken cancellation) =>
        _notes[table.Topic] is { IsLoaded: true, IsWritten: true, Next: var next } && _records.DeliversAll
        && Tables is { } tables && await tables.NextVersionAsync(_records.Describe(table), cancellation) < next;
}
