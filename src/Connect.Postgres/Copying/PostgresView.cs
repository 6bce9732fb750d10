using System.Globalization;
using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>The captured tables in one exported snapshot. Thread-safe once it is open.</summary>
internal sealed class PostgresView : IRawCopyView, IBlockView
{
    private readonly SnapshotContext _context;
    private readonly string _id;
    private readonly Action<Notice> _log;
    private readonly HeldSnapshot _snapshot;
    private readonly ViewCatalog _catalog;
    private readonly ViewReader[] _readers;
    private readonly ReaderNumbers _numbers;
    private bool _isDisposed;

    /// <param name="id">Names the view's sessions and its slot.</param>
    public PostgresView(SnapshotContext context, string id, int readers, Action<Notice> log)
    {
        _context = context;
        _id = id;
        _log = log;
        _snapshot = new HeldSnapshot(context.Endpoint, id, log);
        _catalog = new ViewCatalog(context, id, _snapshot, hasRows: readers > 0);
        _readers = [.. Enumerable.Range(0, readers).Select(_ => new ViewReader(context, id, _snapshot, _catalog))];
        _numbers = new ReaderNumbers(readers);
    }

    public LogPosition Position => _snapshot.Position;

    public bool AwaitsTransactions => _snapshot.AwaitsTransactions;

    public IReadOnlyList<ViewTable> Tables => _catalog.Tables;

    public IReadOnlyList<string> Unfollowed => _catalog.Unpublished;

    public string BeginSql =>
        $"{_snapshot.BeginSql} SET row_security = on; SET application_name = '{ViewSessions.WorkerNameOf(_id)}'";

    public async Task OpenAsync(CancellationToken cancellation)
    {
        await _snapshot.ConnectAsync(_readers.Length > 0 ? SessionUse.Snapshot : SessionUse.Control, cancellation);
        await _catalog.OpenAsync(cancellation);
    }

    public Task<bool> AgreesAsync(string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation) =>
        ExplainedAsync(_catalog.AgreesAsync(state, tables, cancellation));

    public Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
        ExplainedAsync(_catalog.DescribeAsync(tables, cancellation));

    public async Task<ViewTable?> NarrowAsync(
        ViewTable table, IReadOnlyList<string> partitions, CancellationToken cancellation)
    {
        var read = await ReadOfAsync(table, cancellation);
        var mayLookAlike = read.Schema.Keys.Count == 0 && _context.Filter.Columns.Rules.Any(rule => rule.Hides);
        return mayLookAlike ? null : await AttachedPartitions.NarrowAsync(this, table, read, partitions, cancellation);
    }

    /// <summary>A range of a partitioned table has the same pages of each partition.</summary>
    public async Task<IReadOnlyList<string?>> SplitAsync(ViewTable table, int ranges, CancellationToken cancellation)
    {
        if (ranges < 2 || await ReadOfAsync(table, cancellation) is not { HasPages: true, Table: var found })
            return [null];
        var files = string.Join(',', found.Partitions.Append(found).Select(part => part.Oid));
        var largest = await QueryAsync("", "SELECT max(pg_relation_size(id)) / current_setting('block_size')::bigint "
            + $"FROM unnest('{{{files}}}'::oid[]) id", cancellation);
        var pages = long.Parse(largest[0][0] ?? "0", CultureInfo.InvariantCulture);
        return pages < 2 ? [null]
            : [.. PageRange.Cover(pages, (pages + ranges - 1) / ranges).Select(range => range.Condition)];
    }

    public IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        ToEventsAsync(table, ReadBlocksAsync(table, condition, cancellation), cancellation);

    /// <summary>A block has lines of COPY's text format, with a field for each column of the schema's rows.</summary>
    public async IAsyncEnumerable<RowBlock> ReadBlocksAsync(
        ViewTable table, string? condition, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var read = await ReadOfAsync(table, cancellation);
        foreach (var part in table.Parts?.Select(select => read with { Select = select }) ?? [read])
        {
            await foreach (var lines in BlocksAsync(part, read.Columns, condition, cancellation))
                yield return new RowBlock(read.Schema, lines, lines.Span.Count((byte)'\n'));
        }
    }

    public async IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ToEventsAsync(
        ViewTable table, IAsyncEnumerable<RowBlock> blocks, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var events = EventsOf(table, await ReadOfAsync(table, cancellation));
        await foreach (var block in blocks.WithCancellation(cancellation))
        {
            for (var lines = block.Bytes; !lines.IsEmpty;)
            {
                var end = lines.Span.IndexOf((byte)'\n');
                CopyText.Parse(lines[..end], events.Row);
                await events.AddAsync(cancellation);
                lines = lines[(end + 1)..];
                if (events.IsFull)
                    yield return events.Take();
            }
        }
        if (!events.IsEmpty)
            yield return events.Take();
    }

    public async Task<byte[]> SourceBlockAsync(ViewTable table, CancellationToken cancellation) =>
        EventsOf(table, await ReadOfAsync(table, cancellation)).SourceJson();

    public bool CanCopy(ViewTable table) =>
        !table.IsPartial && _catalog.IsUtf8 && _context.Config[CaptureProperties.Transforms].Count == 0
        && _catalog.ReadOf(table) is { Select: null, Table: var found }
        && !_context.Filter.Columns.Rules.Any(rule => rule is { Hides: true, Kind: not ColumnRuleKind.Exclude }
            && found.Columns.Any(column => rule.Selects(found, column)));

    public async IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(ViewTable table, IReadOnlyList<string> columns,
        string? condition, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var read = await ReadOfAsync(table, cancellation);
        Invariant.That(CanCopy(table) && columns.All(read.Requested.Contains));
        var selected = string.Join(", ", columns.Select(TableRead.Column));
        await foreach (var block in BlocksAsync(read, selected, condition, cancellation))
            yield return block;
    }

    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ToLinesAsync(ViewTable table, IReadOnlyList<string> columns,
        IAsyncEnumerable<RowBlock> blocks, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var read = await ReadOfAsync(table, cancellation);
        Invariant.That(CanCopy(table) && columns.All(read.Requested.Contains));
        var projection = new LineProjection([.. read.Schema.Row.Select(column => column.Name)], columns);
        await foreach (var block in blocks.WithCancellation(cancellation))
            yield return projection.Apply(block.Bytes);
    }

    public async Task<List<string?[]>> QueryAsync(string settings, string sql, CancellationToken cancellation)
    {
        using var turn = await _numbers.AcquireAsync(cancellation);
        try
        {
            return await ExplainedAsync(_readers[turn.Number].QueryAsync(settings, sql, cancellation));
        }
        finally
        {
            await _readers[turn.Number].ReleaseAsync();
        }
    }

    public Task<LogPosition> EndAsync(CancellationToken cancellation) => Task.FromResult(Position);

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
            return;
        foreach (var reader in _readers)
            await reader.DisposeAsync();
        await _catalog.DisposeAsync();
        await _snapshot.DisposeAsync();
    }

    private SnapshotEvents EventsOf(ViewTable table, TableRead read)
    {
        var at = _snapshot.Position.OfRows() with { TransactionId = _snapshot.Position.TransactionId };
        return new SnapshotEvents(
            _context.Config, table.Names, read.Schema, () => WalSourceBlock.Of(_context.Config, at), _log);
    }

    private async Task<TableRead> ReadOfAsync(ViewTable table, CancellationToken cancellation)
    {
        if (_catalog.ReadOf(table) is null)
            await DescribeAsync([table], cancellation);
        return _catalog.ReadOf(table) ?? throw ViewCatalog.Changed(table.Names.FullName);
    }

    private async IAsyncEnumerable<Memory<byte>> BlocksAsync(
        TableRead read, string columns, string? condition, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (!SnapshotSelect.Included(_context.Config)(read.Table))
            yield break;
        using var turn = await _numbers.AcquireAsync(cancellation);
        var reader = _readers[turn.Number];
        try
        {
            var blocks = new ResumedRead(reader, _snapshot.Locks, read, read.Query(columns, condition));
            while (await ExplainedAsync(blocks.NextAsync(cancellation)) is { IsEmpty: false } block)
                yield return block;
        }
        finally
        {
            await reader.ReleaseAsync();
        }
    }

    /// <summary>The target may use the same driver, and must not take the source's errors for its own.</summary>
    private async Task<T> ExplainedAsync<T>(Task<T> call)
    {
        var interruptions = _snapshot.Locks.Interruptions;
        try
        {
            return await call;
        }
        catch (Exception e) when (e is PostgresServerException or Npgsql.NpgsqlException or IOException)
        {
            throw new IOException(_snapshot.Locks.ReasonSince(interruptions)
                ?? $"cannot read the source: {PostgresErrors.Describe(e, _context.Endpoint)}");
        }
    }
}
