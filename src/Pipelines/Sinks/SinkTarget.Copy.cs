using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Sinks;

// The copy of tables. Each is loaded beside its old rows. One that cannot be replaced gets its rows as records.
internal sealed partial class SinkTarget
{
    /// <summary>The tables of the copy that has begun.</summary>
    private List<JournalTable> _copied = [];

    /// <summary>Dead letters are written by one task at a time.</summary>
    private int MaxLoads => _context.Config.ToleratesErrors ? 1 : Tables?.MaxLoads ?? 1;

    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        if (order.Jobs > MaxLoads && _context.Config.Given.ContainsKey(PipelineSettings.JobsProperty))
            Warn("jobs_ignored", table: null, $"--jobs has no effect above {MaxLoads} for this target",
                "none is needed");
        if (!KeepsHistory)
        {
            await Rules.RequireKeysAsync(order, cancellation);
            await Rules.TakeAsync(order, cancellation);
        }
        var tables = order.Tables.Select(table => table.Table.Names).ToList();
        await _claims.ClaimAsync(tables.ConvertAll(Owned), cancellation);
        var unnoted = tables.FindAll(table => !_notes.Topics.ContainsKey(table.Topic));
        await AssignAsync(tables.ConvertAll(table => table.Topic), cancellation);

        // Restored notes lack the tables that were first written after the restore point.
        foreach (var table in unnoted.Where(table => _writer.Stored.GetValueOrDefault(new(table.Topic, 0)) > 0))
            _owners.Claim(Owned(table), order);
        var filled = await FilledAsync(tables, order, cancellation);
        var retained = new Dictionary<string, Retention>();
        foreach (var described in order.Tables)
            retained[described.Table.Names.FullName] = await RetentionAsync(described, order, cancellation);
        foreach (var table in tables)
        {
            _owners.Claim(Owned(table), order);
            if (!HasLoadedPart(table, order))
                _progress.Restart(table.Topic);
            _ids?.Forget(table.FullName);
        }
        await _owners.StoreAsync(cancellation);
        await _places.AddAsync(tables.Select(NameOf), cancellation);
        foreach (var described in order.Tables)
        {
            var table = described.Table.Names;
            if (SharesTables)
                await ExtendAsync(table, _records.Describe(described), LayoutOf(described), cancellation);
            else if (order.Versioned.Contains(table.FullName) && retained[table.FullName].KeepsRows)
                await WidenAsync(table, _records.Describe(described), cancellation);
            else
                continue;
            order.Progress.Advance(table.FullName, 0);
        }
        _copied = tables;
        await _progress.NoteAsync(cancellation);
        Rules.Overwritten = [.. retained.Where(it => it.Value.KeepsRows).Select(it => it.Key)];
        var copy = new Copy(this, order, filled, retained);
        await copy.PlanAsync(cancellation);
        return copy;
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
            var isNew = Rules.IsForeign(Owned(table), order);
            var hasRows = !isNew;
            if (reader is not null && (isNew || Tables is null))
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

    /// <summary>A table that others also write keeps its aliases, so it passes nothing on.</summary>
    private async Task<string?> FormerTopicAsync(JournalTable table, CancellationToken cancellation) =>
        Rules.PredecessorOf(table.FullName) is { RoutedTopic: var topic }
        && await _places.FindOtherAsync(_writer.Current.TargetOf(topic, null), cancellation) is null ? topic : null;

    private async Task OverwriteAsync(
        ViewTable source, CopyOrder order, bool isFilled, Retention retention, CancellationToken cancellation)
    {
        var table = source.Names;
        var mayDelete = isFilled && !KeepsHistory && !SharesTables && AppliesTruncates(table);
        var other = mayDelete ? await _places.FindOtherAsync(NameOf(table), cancellation) : null;
        mayDelete &= other is null && !retention.KeepsRows;
        await using var kept = await KeptValuesAsync(retention.Columns, cancellation);
        var emptiesFirst = mayDelete && order.Incomplete.Contains(table.FullName);
        if (emptiesFirst)
            await TruncateAsync(table, cancellation);
        var count = 0L;
        await foreach (var rows in order.View.ReadAsync(source, null, cancellation))
        {
            if (rows.Count > 0)
                await WriteAsync(table, rows, kept, cancellation);
            await FlushAsync(isFinal: false, cancellation);
            order.Progress.Advance(table.FullName, rows.Count);
            count += rows.Count;
        }
        if (source.IsPartial)
            return;
        if (SharesTables)
            return; // The rule above this target compares the source's own rows.
        var isEmptied = mayDelete && count == 0 && !emptiesFirst;
        if (isEmptied)
            await TruncateAsync(table, cancellation);
        if (!isFilled || emptiesFirst || isEmptied)
            WithdrawKeptRows(table.FullName);
        else if (other is not null)
            _context.Found(SharedPlaces.FindingOf(other, PlaceOf(table), table.FullName, order));
        else if (retention.KeepsRows)
            Rules.Drops.ReportExtraRows(table.FullName,
                order.Of(table.FullName).ReportsExtraRows ? await CountAsync(Owned(table), cancellation) - count : 0);
        else if (!KeepsHistory && await CountAsync(Owned(table), cancellation) <= count)
            WithdrawKeptRows(table.FullName);
        else
            ReportOldRows(table.FullName);
        if (isFilled && !KeepsHistory && !order.Incomplete.Contains(table.FullName))
            _context.Repaired(table.FullName, count);
    }

    private async Task TruncateAsync(JournalTable table, CancellationToken cancellation)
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
        await _writer.WriteAsync(table, [new SinkItem(partition, offset + 1, record)], cancellation);
    }

    private void ReportOldRows(string table)
    {
        if (KeepsHistory)
            Warn("rows_repeated", table,
                $"table {table} was copied again, so the target has got its rows once more, with op "
                + "r. It has got no delete for a row that was removed while the table was not followed",
                "derive the table's present rows from its last copy and the changes after that");
        else
            ReportKeptRows(LeftBehind, table, $"table {table} was copied again, but the sink's settings do not let it "
                + "be replaced, so the target keeps the rows that only it has", "empty its table there");
    }

    private async Task SwapAsync(List<TableLoader> loaders, CopyOrder order, CancellationToken cancellation)
    {
        await FlushAsync(isFinal: true, cancellation);
        foreach (var loader in loaders)
            await RequireNoNewRowsAsync(loader, order, cancellation);
        foreach (var loader in loaders)
        {
            await loader.SwapAsync(cancellation);
            _progress.Confirm(loader.Table.Topic);
            ReportDeletedRows(loader, order);
            await loader.DisposeAsync();
            if (loader.Order.ContinuesFrom is null)
                _writer.Forget(loader.Table.Topic);
            Rules.Drops.ReportExtraRows(loader.Table.FullName, rows: 0);
            WithdrawKeptRows(loader.Table.FullName);
            if (!loader.Order.IsFirst)
                _context.Altered($"replace {PlaceOf(loader.Table)} with {loader.Rows} rows");
        }
        await _writer.OpenAsync([], cancellation);
        foreach (var table in loaders.Where(it => it.Part is not null).Select(it => it.Table))
        {
            if (!await HasSameTableAsync(table, cancellation))
                throw new SinkUnavailableException($"{PlaceOf(table)} was replaced in the target during its copy");
        }
        await _writer.SkipAsync(loaders.Select(it => (it.Table.Topic, it.Order.Version + 1)), cancellation);

        // A load in place may neither store a position nor give the table all of its columns.
        foreach (var topic in loaders.Where(it => it.Target.RetainedColumns is []).Select(it => it.Table.Topic))
            _notes[topic] = _notes[topic] with { IsLoaded = true };
    }

    private async Task<TableLoader> NewLoaderAsync(DescribedTable described, Retention retention, TablePart? part,
        LoadStart start, CopyOrder order, CancellationToken cancellation)
    {
        var table = described.Table.Names;
        var adds = start == LoadStart.Adds;
        var load = new LoadOrder(await _progress.ReserveAsync(table.Topic, cancellation))
        {
            IsFirst = order.Incomplete.Contains(table.FullName),
            ContinuesFrom = part?.Watermark.UpTo is not null ? _notes[table.Topic].Next : adds ? 0 : null,
            KeepsRows = adds || start == LoadStart.IsEmpty,
            Layout = LayoutOf(described),
            FormerTopic = await FormerTopicAsync(table, cancellation),
            Namesakes = [.. Rules.NamesakesOf(table.FullName).Select(it => it.RoutedTopic)],
            Advanced = _writer.NoteProgress,
        };
        var owned = Owned(table);
        return new TableLoader(_writer, order, described, load)
        {
            Begun = token => _claims.ClaimCreatedAsync(owned, token),
            Target = WithNotes(_records.Describe(described), table) with { RetainedColumns = retention.Columns },
            Part = part,
            OldRows = load.IsFirst ? 0 : await TryCountAsync(table, cancellation),
            SavesReplacedRows = SavesReplacedRows(table.FullName, order),
        };
    }

    /// <summary>Invariant: loads that run beside writes use neither the session's task nor its notes.</summary>
    private sealed class Copy(SinkTarget target, CopyOrder order, HashSet<JournalTable> filled,
        Dictionary<string, Retention> retained) : ITableCopy
    {
        private readonly List<TableLoader> _loaders = [];

        /// <summary>By the full names of the tables that are divided among views.</summary>
        private readonly Dictionary<string, TablePart> _parts = [];

        /// <summary>By the full names of the other tables whose <see cref="FirstLoad"/> keeps the user's rows.
        /// </summary>
        private readonly Dictionary<string, Watermark> _watermarks = [];

        /// <summary>The tables that get their rows as records.</summary>
        private readonly List<ViewTable> _unloaded = [];

        /// <summary>The loads' own task, because another table's migration replaces that of the session.</summary>
        private ISinkTask? _task;

        /// <summary>Whether each table may have a load, and no former table waits for the switch to be dropped.
        /// </summary>
        private bool _isOnlyLoads;

        /// <summary>Dead letters are written by one task at a time.</summary>
        public bool RunsBesideWrites => _isOnlyLoads && _unloaded is [] && target.Tables is { LoadsBesideWrites: true }
            && order.Current.Count > order.Tables.Count && order.Filters.Count == 0
            && !target._context.Config.ToleratesErrors;

        public bool IsDivisible => _isOnlyLoads;

        public bool RestartsLoads => true;

        public IEnumerable<string> Overwritten => target.Rules.Overwritten;

        public bool StopsAtExpiry => _parts.Count > 0
            && order.Tables.Where(TablePart.IsLarge).All(it => _parts.ContainsKey(it.Table.Names.FullName));

        public bool IsPartial => _parts.Values.Any(part => part.HasMore);

        public Watermark? WatermarkOf(string table) =>
            _parts.GetValueOrDefault(table)?.Watermark ?? _watermarks.GetValueOrDefault(table);

        public async Task PlanAsync(CancellationToken cancellation)
        {
            var loaded = new List<DescribedTable>();
            foreach (var described in order.Tables)
            {
                var table = described.Table.Names;
                var retention = retained[table.FullName];
                if (retention.KeepsRows || await target.TablesForAsync(table, cancellation) is null)
                    _unloaded.Add(described.Table);
                else
                    loaded.Add(described);
                order.Progress.Advance(table.FullName, 0);
            }
            _isOnlyLoads = loaded.Count > 0 && _unloaded.Count == 0
                && target._owners.Tables.All(table => table.Fate is TableFate.Present or TableFate.Gone);
            await BeginPartsAsync(cancellation);
            foreach (var described in loaded)
            {
                await PlanLoadAsync(described, cancellation);
                order.Progress.Advance(described.Table.Names.FullName, 0);
            }
        }

        public async Task StageAsync(CancellationToken cancellation)
        {
            try
            {
                await StageAllAsync(cancellation);
            }
            catch (TableRefusedException refused) when (refused.Remedy is null
                && retained.GetValueOrDefault(refused.Table, Retention.None) != Retention.None)
            {
                throw target.RefusalInPlace(refused);
            }
        }

        public Task ConfirmAsync(CancellationToken cancellation) =>
            target.SwapAsync(_loaders.FindAll(loader => loader.Part is not null), order, cancellation);

        public async Task SwitchAsync(CancellationToken cancellation)
        {
            if (_loaders.Count > 0)
                await target.SwapAsync(_loaders, order, cancellation);
            target.Rules.Switched();
            target._usersRows.Switched();
        }

        public async Task FinishAsync(CancellationToken cancellation)
        {
            await target.Rules.Known.CopiedAsync(order, cancellation);
            await target._claims.RenewAsync(order.Tables.Select(it => target.Owned(it.Table.Names)), cancellation);
            foreach (var table in order.Tables.Select(described => described.Table.Names))
            {
                await target.HasSameTableAsync(table, cancellation);
                order.Progress.Advance(table.FullName, 0);
            }
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var loader in _loaders)
                await loader.DisposeAsync();
            if (_task is { } task)
                await Closing.WithoutWaitAsync(() => task.DisposeAsync().AsTask());
            target._copied = [];
        }

        private async Task PlanLoadAsync(DescribedTable described, CancellationToken cancellation)
        {
            var name = described.Table.Names.FullName;
            var start = _parts.GetValueOrDefault(name)?.Watermark.UpTo is not null ? LoadStart.Adds
                : await target.StartOfAsync(described, retained[name], order, cancellation);
            if (start is not (LoadStart.Adds or LoadStart.IsEmpty))
                _parts.Remove(name);
            if (start != LoadStart.Replaces && order.Of(name).FirstLoad is { View: var view })
                _watermarks[name] = Watermark.OfWholeLoad(view);
            if (start == LoadStart.Overwrites)
            {
                retained[name] = retained[name] with { KeepsRows = true };
                _unloaded.Add(described.Table);
                return;
            }
            _loaders.Add(await target.NewLoaderAsync(
                described, retained[name], _parts.GetValueOrDefault(name), start, order, cancellation));
        }

        private async Task BeginPartsAsync(CancellationToken cancellation)
        {
            foreach (var described in order.Tables)
            {
                var table = described.Table.Names;
                if (_isOnlyLoads && retained[table.FullName].Columns is []
                    && await target.BeginPartAsync(described, order, cancellation) is { } part)
                {
                    _parts[table.FullName] = part;
                }
                else if (HasLoadedPart(table, order))
                {
                    target._progress.Restart(table.Topic);
                    await target._progress.NoteAsync(cancellation);
                }
                order.Progress.Advance(table.FullName, 0);
            }
        }

        private async Task StageAllAsync(CancellationToken cancellation)
        {
            foreach (var table in _unloaded)
            {
                await target.OverwriteAsync(
                    table, order, filled.Contains(table.Names), retained[table.Names.FullName], cancellation);
            }
            if (target.Tables is not { } tables)
                return;
            if (RunsBesideWrites)
            {
                _task = await target._sink.OpenAsync(SinkWriter.ContextOf(target._context), cancellation);
                tables = ((ITableSinkTask)_task).Tables!;
            }
            else
            {
                await target.FlushAsync(isFinal: true, cancellation);
            }
            var jobs = Math.Min(order.Jobs, target.MaxLoads);
            await Parallel.ForEachAsync(
                _loaders, new ParallelOptions { MaxDegreeOfParallelism = jobs, CancellationToken = cancellation },
                (loader, token) => LoadAsync(loader, tables, token));
        }

        private async ValueTask LoadAsync(TableLoader loader, ISinkTables tables, CancellationToken cancellation)
        {
            await using var kept = await target.KeptValuesAsync(loader.Target.RetainedColumns, cancellation);
            await using var replaced = await target.ReplacedRowsAsync(loader, cancellation);
            await loader.StageAsync(tables, target.NewRecords(), kept, replaced, cancellation);
        }
    }
}
