using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// Works off the queue of incremental snapshots on a task and a connection of its own, while the stream continues.
/// It writes nothing to the database: the log's positions are the watermarks. Invariant: a chunk's rows and the
/// position that records them are in one Kafka transaction.
/// </summary>
internal sealed class ChunkedSnapshot(CaptureContext context, StreamHead head) : IAsyncDisposable
{
    /// <summary>A chunk ends with the row that reaches this size.</summary>
    public const long MaxChunkBytes = 32 << 20;

    private const int MaxRereads = 5;

    private readonly int _size = context.Config[SnapshotProperties.ChunkSize];
    private readonly JsonOutput _key = new();
    private ISourceDatabase? _database;
    private List<SourceTable> _tables = [];
    private int _tablesVersion = -1;
    private int _rereads;

    private ISourceDatabase Database => _database!;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (head.Queue is not { IsPaused: false, Tables.Count: > 0 })
                await DisposeAsync(); // An idle connection would time out.
            await head.EnterWhenAsync(() => head.Queue is { IsPaused: false, Tables.Count: > 0 }, cancellation);
            var (read, version) = (head.Queue.Tables[0], head.SchemaVersion);
            head.Leave();
            _database ??= await context.OpenAsync(cancellation);
            if (version != _tablesVersion || !_tables.Exists(t => t.FullName == read.Table))
                (_tables, _tablesVersion) = (await context.CapturedAsync(Database, cancellation), version);
            try
            {
                await StepAsync(read, cancellation);
            }
            catch (UnreadableTableException e)
            {
                await FailAsync(read, e, cancellation);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_database is not null)
            await _database.DisposeAsync();
        (_database, _tablesVersion) = (null, -1);
    }

    private static UnreadableTableException Unknown() => new(
        "UNKNOWN_SCHEMA", "the table does not exist or is not captured", "check its name and the include lists");

    private static Finding LeftOut(string table) => new("rows_left_out",
        $"an incremental snapshot left out rows of {table}: they changed during each of its reads, and their events "
        + "lack values", "let updates have all values, or request the snapshot again at a quieter time")
    {
        Severity = Severity.Hint,
    };

    private Task StepAsync(TableSnapshot read, CancellationToken cancellation)
    {
        var table = _tables.Find(t => t.FullName == read.Table) ?? throw Unknown();
        context.Progress.Estimated(read.Table, table.Rows);
        if (read.IsRead)
            return SweepAsync(read, table, cancellation);
        if (read.SurrogateKey is { } column && table.Columns.Count > 0 && !table.Columns.Contains(column))
            throw new UnreadableTableException("NO_PRIMARY_KEY", $"it has no column {column}", "correct surrogate-key");
        var key = read.SurrogateKey is null ? table.Key : [read.SurrogateKey];
        return key.Count > 0 ? ChunkAsync(read, table, key, cancellation)
            : read.IsRequired ? WholeAsync(read, table, cancellation)
            : throw new UnreadableTableException(
                "NO_PRIMARY_KEY", "it has no primary key", "name a surrogate-key, or take a blocking snapshot");
    }

    private async Task ChunkAsync(
        TableSnapshot read, SourceTable table, IReadOnlyList<string> key, CancellationToken cancellation)
    {
        var window = new ChunkWindow(table.Qualifier, table.Name);
        var low = await OpenAsync(window, cancellation);
        // Bounds in another key say nothing about this one.
        var progress = read.Key?.SequenceEqual(key) == true ? read
            : read with { Key = key, Last = null, Maximum = null };
        var query = new TableQuery(table) { OrderBy = key, Filter = read.Filter };
        progress = progress with
        {
            Maximum = progress.Maximum
                ?? (await ReadAsync(query with { IsDescending = true, Limit = 1 }, low, cancellation)).Last,
        };
        var chunk = progress.Maximum is null ? new Chunk(null, [], null, IsLast: true) : await ReadAsync(
            query with { After = progress.Last, UpTo = progress.Maximum, Limit = _size }, low, cancellation);
        var high = await Database.EndAsync(cancellation);
        await head.EnterAsync(cancellation);
        window.Narrow(chunk.Rows.Select(row => row.Key));
        head.Leave();
        if (!await CloseAsync(read, window, high, cancellation))
            return;
        var partial = chunk.Rows.Count(row => window.IsPartial(row.Key));
        if (partial > 0 && ++_rereads <= MaxRereads)
        {
            head.Leave();
            return;
        }

        if (partial > 0)
            context.Source.Findings.Add(LeftOut(read.Table), context.Source.Log);
        _rereads = 0;
        await PublishAsync(chunk, window, cancellation);
        head.Queue = head.Queue.WithFirst(progress with
        {
            Last = chunk.Last ?? progress.Last,
            Rows = progress.Rows + chunk.Rows.Count,
            Chunks = progress.Chunks + 1,
            IsRead = chunk.IsLast && progress.IsResync
                && !context.Config[CaptureProperties.SkippedOperations].Contains("d"),
        });
        if (chunk.Rows.Count > 0)
            await context.Notices.InProgressAsync(head.Queue, cancellation);
        await EndTurnAsync(chunk.IsLast && !head.Queue.Tables[0].IsRead ? "SUCCEEDED" : null, cancellation);
    }

    private async Task<Chunk> ReadAsync(TableQuery query, LogPosition low, CancellationToken cancellation)
    {
        await using var reader = await Database.ReadAsync(query, low, cancellation);
        var (rows, row, bytes) = (new List<(UInt128, RowChange Change)>(), new Row(), 0L);
        while (bytes < MaxChunkBytes && await reader.ReadAsync(row, cancellation))
        {
            var change = new RowChange { Operation = Operation.Read };
            change.After.CopyFrom(row);
            rows.Add((ChunkWindow.KeyOf(reader.Schema, row, null, _key), change));
            for (var i = 0; i < row.Count; i++)
                bytes += row.Kind(i) == ValueKind.Text ? row.Text(i).Length : 0;
        }

        return new Chunk(reader.Schema, rows, rows.Count == 0 ? null : reader.KeyOf(rows[^1].Change.After),
            IsLast: bytes < MaxChunkBytes && rows.Count < query.Limit);
    }

    private async Task PublishAsync(Chunk chunk, ChunkWindow window, CancellationToken cancellation)
    {
        var publisher =
            context.NewPublisher(context.Kind.NewSourceBlock(context.Config, head.Offset.Log), context.Writer);
        var position = new SourcePosition
        {
            CommitMicros = CaptureContext.NowMicros,
            Snapshot = SourcePosition.Incremental,
        };
        foreach (var (_, change) in chunk.Rows.Where(row => !window.HasChanged(row.Key)))
            await publisher.PublishAsync(chunk.Schema!, change, position, cancellation);
    }

    /// <summary>A table without a key has no chunks, so the stream waits while it is read.</summary>
    private async Task WholeAsync(TableSnapshot read, SourceTable table, CancellationToken cancellation)
    {
        await head.EnterAsync(cancellation);
        if (!IsFirst(read))
        {
            head.Leave();
            return;
        }

        await using var view = await Database.OpenViewAsync(
            context.Config[SnapshotProperties.MaxThreads], head.Offset.Log, cancellation);
        await new ViewSnapshot(context, view, head.Offset)
            .RunAsync([(table, new TableSnapshot(read.Table, read.Signal))], cancellation);
        if (read.IsResync)
            context.Notices.DeletesMissed(read.Table, "it has no key");
        await EndTurnAsync("SUCCEEDED", cancellation);
    }

    /// <summary>Writes tombstones for the keys of the topic that the table no longer has.</summary>
    private async Task SweepAsync(TableSnapshot read, SourceTable table, CancellationToken cancellation)
    {
        var window = new ChunkWindow(table.Qualifier, table.Name) { Pipeline = new(context.Config, _ => { }) };
        var low = await OpenAsync(window, cancellation);
        var found = new SweptKeys();
        await new KeySweep(context.Topics).RunAsync(read, _tables.ConvertAll(context.Source.Tables.NamesOf), found,
            present => ScanKeysAsync(table, low, present, cancellation), cancellation);
        if (!await CloseAsync(read, window, low, cancellation))
            return;
        foreach (var (_, key, partition) in found.Keys.Where(key => !window.HasChanged(key.Digest)))
            await context.Notices.DeleteAsync(
                new SourceRecord(found.Topic, key, default) { Partition = partition }, cancellation);
        if (found.Obstacle is { } obstacle)
            context.Notices.DeletesMissed(read.Table, obstacle);
        await EndTurnAsync("SUCCEEDED", cancellation);
    }

    private async Task<KeyScan?> ScanKeysAsync(
        SourceTable table, LogPosition low, Action<string, Payload> present, CancellationToken cancellation)
    {
        bool hasKey;
        await using (var reader = await Database.ReadAsync(new TableQuery(table), low, cancellation))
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

    /// <summary>Starts to watch the stream. Returns its position, which a query must see.</summary>
    private async Task<LogPosition> OpenAsync(ChunkWindow window, CancellationToken cancellation)
    {
        await head.EnterAsync(cancellation);
        head.Window = window;
        var low = head.Offset.Log;
        head.Leave();
        return low;
    }

    /// <summary>Starts a turn after a position, unless the query's result is no longer wanted or usable.</summary>
    private async Task<bool> CloseAsync(
        TableSnapshot read, ChunkWindow window, LogPosition high, CancellationToken cancellation)
    {
        await head.EnterWhenAsync(() => head.Offset.Log.Covers(high) || !IsFirst(read), cancellation);
        head.Window = null;
        if (IsFirst(read) && !window.IsBroken && head.SchemaVersion == _tablesVersion)
            return true;
        head.Leave();
        return false;
    }

    private bool IsFirst(TableSnapshot read) =>
        head.Queue is { IsPaused: false, Tables: [var first, ..] } && ReferenceEquals(first, read);

    private async Task FailAsync(TableSnapshot read, UnreadableTableException error, CancellationToken cancellation)
    {
        var before = _tables.Find(t => t.FullName == read.Table);
        _tables = await context.CapturedAsync(Database, cancellation);
        var now = _tables.Find(t => t.FullName == read.Table);
        var isAltered = before is not null && now is not null
            && !(before.Columns.SequenceEqual(now.Columns) && before.Key.SequenceEqual(now.Key));
        if (now is not null && read.IsRequired && !isAltered)
            throw new IOException($"cannot read {read.Table}, whose topic lacks rows: {error.Message}", error);
        await head.EnterAsync(cancellation);
        head.Window = null;
        if (!IsFirst(read) || isAltered)
        {
            head.Leave();
            return;
        }

        error = now is null ? Unknown() : error;
        if (!head.Dropped.Remove(read.Table) || now is not null)
            context.Notices.Failed(read.Table, error.Problem, error.Remedy);
        await EndTurnAsync(error.Status, cancellation);
    }

    /// <param name="status">The outcome, if the first read of the queue has ended.</param>
    /// <param name="cancellation">Cancels the wait for queue space.</param>
    private async Task EndTurnAsync(string? status, CancellationToken cancellation)
    {
        if (status is not null)
        {
            await context.Notices.TableCompletedAsync(head.Queue, status, cancellation);
            head.Queue = head.Queue.WithoutFirst();
        }

        await head.CompleteAsync(cancellation);
        head.Leave();
    }

    private sealed record Chunk(
        TableSchema? Schema, List<(UInt128 Key, RowChange Change)> Rows, IReadOnlyList<string>? Last, bool IsLast);
}
