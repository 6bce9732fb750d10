using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>
/// Reads chunks in the order of a key, on a connection of its own. Each query waits until it sees what the stream had
/// published when its <see cref="ChunkWindow"/> was opened.
/// </summary>
internal sealed class KeyChunks(CaptureContext context, SourceAccess source, StreamHead head) : IChunkSource
{
    private const int MaxRereads = 5;

    private readonly int _size = context.Config[SnapshotProperties.ChunkSize];
    private readonly JsonOutput _key = new();
    private ISourceDatabase? _database;
    private List<SourceTable> _tables = [];
    private int _tablesVersion = -1;
    private int _openedVersion;
    private LogPosition _low = head.Offset.Log;
    private ChunkWindow? _window;
    private int _rereads;

    private ISourceDatabase Database => _database!;

    private bool IsSchemaUnchanged => head.SchemaVersion == _tablesVersion;

    public void Changed(TableSchema table, RowChange change) => _window?.Changed(table, change);

    public void Open(TableSnapshot read)
    {
        _window = read.IsRead ? null : new ChunkWindow(read.Table);
        _low = head.Offset.Log;
        _openedVersion = head.SchemaVersion;
    }

    public void Close() => _window = null;

    /// <summary>An idle connection would time out.</summary>
    public ValueTask IdleAsync() => DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        if (_database is not null)
            await _database.DisposeAsync();
        (_database, _tablesVersion) = (null, -1);
    }

    public async Task<Chunk> ReadAsync(TableSnapshot read, CancellationToken cancellation)
    {
        var table = await FindAsync(read, cancellation);
        if (read.SurrogateKey is { } column && table.Columns.Count > 0 && !table.Columns.Contains(column))
            throw new UnreadableTableException("NO_PRIMARY_KEY", $"it has no column {column}", "correct surrogate-key");
        var key = read.SurrogateKey is null ? table.Key : [read.SurrogateKey];
        if (key.Count == 0)
            return new WholeTable(context, Database, head, table, read, _low) { IsLast = true };

        // Bounds in another key say nothing about this one.
        var progress = read.Key?.SequenceEqual(key) == true ? read
            : read with { Key = key, Last = null, Maximum = null };
        var query = new TableQuery(table) { OrderBy = key, Filter = read.Filter };
        progress = progress with
        {
            Maximum = progress.Maximum
                ?? (await QueryAsync(query with { IsDescending = true, Limit = 1 }, cancellation)).Last,
        };
        var result = progress.Maximum is null ? new Result(null, [], null, IsLast: true) : await QueryAsync(
            query with { After = progress.Last, UpTo = progress.Maximum, Limit = _size }, cancellation);
        return new KeyChunk(this, result, progress, await Database.EndAsync(cancellation))
        {
            Last = result.Last,
            IsLast = result.IsLast,
        };
    }

    public async Task<List<TableNames>> NeighboursAsync(TableSnapshot read, CancellationToken cancellation)
    {
        await FindAsync(read, cancellation);
        return _tables.ConvertAll(source.Tables.NamesOf);
    }

    public async Task<KeyScan?> ScanKeysAsync(
        TableSnapshot read, Action<string, Payload> present, CancellationToken cancellation)
    {
        bool hasKey;
        var query = new TableQuery(await FindAsync(read, cancellation));
        await using (var reader = await Database.ReadAsync(query, _low, cancellation))
        {
            var (schema, row) = (reader.Schema, new Row());
            for (hasKey = schema.Keys.Count > 0; hasKey && await reader.ReadAsync(row, cancellation);)
            {
                _key.Clear();
                schema.WriteKeyPayload(row, BeforeKind.None, null, _key);
                present(schema.Topic, new Payload(schema.KeySchema, _key.Since(0)));
            }
        }

        return new KeyScan(hasKey, await Database.EndAsync(cancellation));
    }

    public bool AreScansCurrent() => IsSchemaUnchanged;

    public async Task<UnreadableTableException?> DiagnoseAsync(
        TableSnapshot read, UnreadableTableException error, CancellationToken cancellation)
    {
        var before = _tables.Find(t => t.FullName == read.Table);
        _tables = await source.CapturedAsync(Database, cancellation);
        if (_tables.Find(t => t.FullName == read.Table) is not { } now)
            return Missing();
        var isUnchanged =
            before is not null && before.Columns.SequenceEqual(now.Columns) && before.Key.SequenceEqual(now.Key);
        return isUnchanged ? error : null;
    }

    private static UnreadableTableException Missing() => UnreadableTableException.Missing("the include lists");

    private static TopicFault LeftOut(string table) => new("rows_left_out",
        $"an incremental snapshot left out rows of {table}: they changed during each of its reads, and their events "
        + "lack values", [table])
    {
        Advice = "let updates have all values, or wait for a quieter time",
    };

    private async Task<SourceTable> FindAsync(TableSnapshot read, CancellationToken cancellation)
    {
        _database ??= await source.OpenAsync(cancellation);
        if (_openedVersion != _tablesVersion || !_tables.Exists(t => t.FullName == read.Table))
            (_tables, _tablesVersion) = (await source.CapturedAsync(Database, cancellation), _openedVersion);
        var table = _tables.Find(t => t.FullName == read.Table) ?? throw Missing();
        context.Progress.Estimated(read.Table, table.Rows);
        return table;
    }

    private async Task<Result> QueryAsync(TableQuery query, CancellationToken cancellation)
    {
        await using var reader = await Database.ReadAsync(query, _low, cancellation);
        var (rows, row, bytes) = (new List<(UInt128, RowChange Change)>(), new Row(), 0L);
        while (bytes < Chunk.MaxBytes && await reader.ReadAsync(row, cancellation))
        {
            var change = new RowChange { Operation = Operation.Read };
            change.After.CopyFrom(row);
            rows.Add((ChunkWindow.KeyOf(reader.Schema, row, null, _key), change));
            for (var i = 0; i < row.Count; i++)
                bytes += row.Kind(i) == ValueKind.Text ? row.Text(i).Length : 0;
        }

        return new Result(reader.Schema, rows, rows.Count == 0 ? null : reader.KeyOf(rows[^1].Change.After),
            IsLast: bytes < Chunk.MaxBytes && rows.Count < query.Limit);
    }

    private async Task<bool> TryPublishAsync(
        string table, Result result, SourcePosition position, CancellationToken cancellation)
    {
        var window = _window!;
        if (window.IsBroken || !IsSchemaUnchanged)
            return false;
        if (result.Rows.Exists(row => window.IsPartial(row.Key)))
        {
            if (++_rereads <= MaxRereads)
                return false;
            context.Progress.Findings.Remember(LeftOut(table), context.Log);
        }

        _rereads = 0;
        var publisher =
            context.NewPublisher(context.Kind.NewSourceBlock(context.Config, head.Offset.Log), context.Writer);
        foreach (var (_, change) in result.Rows.Where(row => !window.HasChanged(row.Key)))
            await publisher.PublishAsync(result.Schema!, change, position, cancellation);
        return true;
    }

    private sealed record Result(
        TableSchema? Schema, List<(UInt128 Key, RowChange Change)> Rows, IReadOnlyList<string>? Last, bool IsLast);

    private sealed class KeyChunk(KeyChunks owner, Result result, TableSnapshot progress, LogPosition high)
        : Chunk(progress, high)
    {
        public override bool TryHold()
        {
            Count = result.Rows.Count;
            owner._window!.Narrow(result.Rows.Select(row => row.Key));
            return true;
        }

        public override Task<bool> TryPublishAsync(SourcePosition position, CancellationToken cancellation) =>
            owner.TryPublishAsync(Progress.Table, result, position, cancellation);
    }
}
