using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Incremental;
using Millrace.Connect.Postgres.Progress;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Publications.Io;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Snapshots.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;
using Millrace.Protocol;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// One attempt to run the connector (checks, publication, slot, snapshot, stream) until it fails or is stopped. Owns
/// its connections and its producer. Invariants:
/// 1. The publication is created before the slot, and the slot before the snapshot.
/// 2. A position is stored in Kafka before it is confirmed to the server.
/// </summary>
internal sealed class PostgresTask : IAsyncDisposable
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private readonly ConnectorConfig _config;
    private readonly ConnectorProgress _progress;
    private readonly Action<Notice> _log;
    private readonly PostgresEndpoint _endpoint;
    private readonly NpgsqlConnection _sql = new();
    private readonly SourceWriter _output;
    private readonly TableFilter _filter;
    private readonly TableSchemas _schemas;
    private readonly PostgresPublisher _publisher;
    private readonly CancellationTokenSource _failed = new();
    private readonly string _slot;
    private readonly string _bootstrapServers;
    private readonly SnapshotContext _snapshots;
    private readonly string _runId = Guid.CreateVersion7().ToString();
    private Exception? _failure;
    private ReplicationStream? _stream;
    private RowState? _rows;

    public PostgresTask(
        ConnectorConfig config, PostgresEndpoint server, string bootstrapServers, ConnectorProgress progress,
        Action<Notice> log)
    {
        _config = config;
        _progress = progress;
        _log = log;
        _slot = config[PostgresProperties.SlotName];
        _bootstrapServers = bootstrapServers;
        _endpoint = server;
        _output = new SourceWriter(bootstrapServers, config, StoredState.Keys(config), Committed, log);
        _filter = new TableFilter(config);
        _schemas = new TableSchemas(_filter, config);
        _snapshots = new SnapshotContext(config, _endpoint, _schemas, NewPublisher, _output.Writer,
            new SnapshotReport(new Notifications(config, _output.Writer, log), progress, log));
        _publisher = NewPublisher(_output.Writer);
    }

    /// <summary>Whether a stop flushes in-flight work (a clean shutdown). If false, it acts like a crash.</summary>
    public bool FlushOnStop { get; init; } = true;

    /// <summary>Disables streaming of in-progress transactions: the server sends each at its commit.</summary>
    public bool NeedsWholeTransactions { get; init; }

    /// <summary>Signals for the connector to execute while it streams.</summary>
    public SignalQueue Signals { get; init; } = new();

    /// <summary>The right to run the connector in a cluster; null if no other node can run it.</summary>
    public IConnectorLease? Lease { get; init; }

    private string ApplicationName => $"millrace {_config.Name}";

    /// <summary>Returns when the connector has nothing left to do (snapshot.mode=initial_only).</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _failed.Token);
        try
        {
            await RunToEndAsync(stop.Token);
        }
        catch (Exception) when (_failure is not null && !cancellation.IsCancellationRequested)
        {
            throw KafkaErrors.Translate(_failure, _config);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw PostgresErrors.Fatal(e, _endpoint, _slot) ?? KafkaErrors.Translate(e, _config);
        }
    }

    /// <summary>Drops the slot, for slot.drop.on.stop.</summary>
    public static async Task DropSlotAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var sql = await SqlSession.OpenAsync(PostgresEndpoint.Of(config), "millrace", 30, cancellation);
        await ReplicationSlot.DropAsync(sql, config[PostgresProperties.SlotName], cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await _sql.DisposeAsync();
        _output.AbortsOnDispose = FlushOnStop;
        _output.Dispose();
        _rows?.Dispose();
        _failed.Dispose();
    }

    private async Task RunToEndAsync(CancellationToken cancellation)
    {
        if (Lease is not null)
            await Lease.ConfirmAsync(cancellation);
        var stored = StoredState.Of(await _output.OpenAsync(Fail, cancellation));
        await SqlSession.OpenAsync(
            _sql, _endpoint, ApplicationName, _config[PostgresProperties.QueryTimeoutMs] / 1000, cancellation);
        if (Lease is not null && stored.Offset is not null)
        {
            // A frozen former owner keeps the slot until wal_sender_timeout. Its producer is fenced by now.
            await Lease.ConfirmAsync(cancellation);
            await ReplicationSlot.DisconnectAsync(_sql, _slot, ApplicationName, cancellation);
        }

        foreach (var added in SnapshotQueue.FromJson(stored.Offset?.IncrementalSnapshot).AddedTables)
            _filter.Add(added);
        var publication = new PublicationStart(_sql, _config, _filter, _progress, _log) { Position = stored.Offset };
        var gaps = await publication.CheckAsync(stored.Offset is null ? null : stored.Publication, cancellation);

        await using var replication = await Opening.OpenAsync(_endpoint, ApplicationName, cancellation);
        var slots = new SlotStart(_sql, replication.Connection, _config, _progress, _log);
        var plan = await slots.PlanAsync(stored.Offset, replication.Server, gaps, cancellation);
        // Store the gaps first: repairing the publication may erase the only evidence of them.
        if (plan is { Start: { } known, Resync.Count: > 0 })
            plan = plan with { Start = await ResyncAsync(known, plan.Resync, publication, cancellation) };
        _output.Publication = await publication.EnsureAsync(cancellation);
        _progress.Capture(TopicsOf(publication.Tables), _output.Writer.Pending);
        _rows = await OpenRowsAsync(publication, plan.Resync, replication.Server, cancellation);
        var defaults = new DefaultDates(_sql, _slot);
        await defaults.LookAsync(publication.Tables, cancellation);
        var start = plan.Snapshot is { } snapshot
            ? await SnapshotAsync(snapshot, publication, plan.Start, slots, replication.Server, cancellation)
            : plan.Start;
        if (start is null || _config[PostgresProperties.SnapshotMode] == "initial_only")
            return;
        start = await ResyncAsync(start, plan.Resync, publication, cancellation);
        await ResumeRowsAsync(start, publication.Tables, cancellation);
        var history = new TableHistory(_config, _filter, publication.Tables, _progress.Findings, _log);
        var tables = new TableCatalog(_sql, _filter, _schemas, defaults, history, _log)
        {
            Unchosen = NoteUnchosenAsync,
            WasInherited = table => _output.Publication!.Coverage!.Inherited.ContainsKey(table),
        };
        await StreamAsync(replication.Connection, start, tables, cancellation);
    }

    /// <summary>Creates the slot and runs the initial snapshot as planned; returns the stream's start.</summary>
    private async Task<SourceOffset> SnapshotAsync(SnapshotPlan plan, PublicationStart publication,
        SourceOffset? start, SlotStart slots, ServerIdentity server, CancellationToken cancellation)
    {
        var tables = publication.Tables;
        _progress.Enter(ConnectorState.Snapshot);
        if (plan.ReplacesSlot)
        {
            start = await slots.CreateAsync(plan.Resyncs ? [.. tables.Select(t => t.FullName)] : [],
                plan.Sweeps ? await SweepsAsync(tables, cancellation) : [], _output.Writer, server, cancellation);
            _rows?.Reset(start.End);
            _output.Publication = await publication.SlotCreatedAsync(_output.Publication!, cancellation);
        }
        if (!plan.Rows)
        {
            await _snapshots.Report.SkippedAsync(cancellation);
            return start!;
        }
        await Task.Delay(_config[SnapshotProperties.DelayMs], cancellation);
        await using var source = new SnapshotSource(_endpoint, _config);
        if (slots.ExportedSnapshot is { } exported)
        {
            await source.OpenAsync(exported, start!.End, cancellation);
        }
        else
        {
            // Any transaction that runs now may have been published before this start.
            var next = await CapturedTables.NextTransactionAsync(_sql, cancellation);
            await source.OpenAsync(start is null ? null : new PublishedTransactions(next), _log, cancellation);
        }
        return await new InitialSnapshot(_snapshots, source)
        {
            Rows = slots.ExportedSnapshot is null ? null : _rows,
        }.RunAsync([.. tables.Where<TableDescription>(SnapshotSelect.Included(_config))
            .Select(t => new SnapshotTable(t, SnapshotSelect.Override(_config, t))
            {
                IsKept = _filter.KeepsRows(t),
            })], start, cancellation);
    }

    /// <summary>The searches for deleted rows in the tables that the initial snapshot reads whole.</summary>
    private async Task<List<TableSnapshot>> SweepsAsync(
        IEnumerable<TableDescription> tables, CancellationToken cancellation)
    {
        var sweeps = new List<TableSnapshot>();
        if (_publisher.Skips(Operation.Delete))
            return sweeps;
        var isIncluded = SnapshotSelect.Included(_config);
        foreach (var table in tables.Where(t => isIncluded(t) && SnapshotSelect.Override(_config, t) is null))
        {
            // The number of rows decides in how many passes the keys are compared.
            var rows = await PostgresTables.RowsAsync(_sql, table.FullName, cancellation) ?? 0;
            sweeps.Add(new TableSnapshot(table.FullName, "resync") { IsResync = true, IsRead = true, Rows = rows });
        }
        return sweeps;
    }

    private PostgresPublisher NewPublisher(IRecordWriter writer) => new(_config, _runId, writer, _progress, _log);

    /// <summary>
    /// Queues incremental snapshots of tables that are new or have gaps, and commits the queue with the position.
    /// </summary>
    private async Task<SourceOffset> ResyncAsync(SourceOffset start, IReadOnlyList<Gap> gaps,
        PublicationStart publication, CancellationToken cancellation)
    {
        var resync = start.Resync.ToHashSet(StringComparer.Ordinal);
        var queue = NewTables.Queued(SnapshotQueue.FromJson(start.IncrementalSnapshot), [.. publication.Tables
            .Where(t => resync.Contains(t.FullName) || gaps.Any(gap => gap.Concerns(t)))
            .Select(t => new UnreadTable(t)).Concat(publication.Unread)
            .DistinctBy(u => (u.Table.Oid, u.Partition?.Oid))], _config);
        start = start with
        {
            Resync = [],
            IncrementalSnapshot = queue == SnapshotQueue.Empty ? null : queue.ToJson(),
        };
        await _output.Writer.CommitAsync(start, cancellation);
        return start;
    }

    private Dictionary<string, string> TopicsOf(IEnumerable<TableDescription> tables) => tables
        .Select(t => (Topic: _schemas.TopicOf(t.Schema, t.Name), t.FullName))
        .DistinctBy(t => t.Topic).ToDictionary(t => t.Topic, t => t.FullName);

    /// <summary>
    /// Opens the row state and discards the rows of tables with gaps. Returns null if row state is not configured.
    /// </summary>
    private async Task<RowState?> OpenRowsAsync(PublicationStart publication, IReadOnlyList<Gap> gaps,
        ServerIdentity server, CancellationToken cancellation)
    {
        if (_config.TextOf(PostgresProperties.RowStateIncludeList).Length == 0)
            return null;
        var missing = new[] { "insert", "update", "delete" }
            .Except(_output.Publication!.Operations.Split(", ")).ToList();
        if (missing.Count > 0)
            throw new ConnectorException(
                $"cannot keep row state: the publication does not publish {string.Join(", ", missing)}",
                "publish all operations, or remove row.state.include.list");

        // Nodes may share a machine. Another node may have seen gaps that this node's rows do not reflect.
        var (node, tenure) = Lease is null ? ("", "") : ($".node{Lease.NodeId}", $"/{Lease.Tenure}");
        var file = Path.Combine(
            _config[PostgresProperties.RowStateDirectory], $"{Uri.EscapeDataString(_config.Name)}{node}.rows");
        var rows = new RowState(file, _config.Context.MasterKeys,
            $"{server.SystemId}/{_config[PostgresProperties.Database]}/{_slot}{tenure}", _output.Writer,
            stored => Volatile.Read(ref _stream)?.Confirm(stored));
        rows.Retain(publication.Tables.Where(t => _filter.KeepsRows(t)).Select(t => t.Oid).ToHashSet());
        var end = await ShapeQuery.EndAsync(_sql, cancellation);
        foreach (var table in publication.Tables.Where(t => gaps.Any(gap => gap.Concerns(t)))
            .Concat(publication.Unread.Select(u => u.Table)))
            rows.Forget(table.Oid, end);
        rows.Store();
        return rows;
    }

    /// <summary>
    /// Resets the row state if it is ahead of the stream, or if the slot can no longer replay the changes that it
    /// lacks.
    /// </summary>
    private async Task ResumeRowsAsync(
        SourceOffset start, IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        if (_rows is null)
            return;
        var slot = await ReplicationSlot.ReadAsync(_sql, _slot, cancellation);
        if (_rows.Position > start.End || _rows.Position < slot?.ConfirmedFlush)
            _rows.Reset(start.End);
        foreach (var table in tables.Where(t => t is { Kind: 'r', ReplicaIdentity: not 'f' }
            && _filter.KeepsRows(t) && !_rows.Knows(t.Oid)))
            _log($"no rows of {table.FullName.As("table_full_name")} are in the row state yet, so events for existing "
                + $"rows lack the values that the server does not send. To load them, run: millrace cdc snapshot "
                + $"{_config.Name.As("config_name")} {table.FullName.As("table_full_name")}");
    }

    private async Task StreamAsync(
        ReplicationConnection connection, SourceOffset start, TableCatalog tables, CancellationToken cancellation)
    {
        var interval = _config[PostgresProperties.StatusUpdateIntervalMs];
        await using var stream = await ReplicationStream.StartAsync(connection, RequestOf(start), cancellation);
        Volatile.Write(ref _stream, stream);
        _progress.Enter(ConnectorState.Streaming);
        _log.Info($"streaming from {start.End.As("start_end")}");
        using var hardStop = CancellationTokenSource.CreateLinkedTokenSource(_failed.Token);
        await using var grace = cancellation.Register(
            () => hardStop.CancelAfter(FlushOnStop ? StopTimeout : TimeSpan.Zero));
        var spools = _config[PostgresProperties.StreamingSpoolDirectory] is { Length: > 0 } own ? own
            : Path.GetTempPath();
        using var inProgress = new StreamedTransactions(spools);
        var newTables = NewTablesOf(tables);
        var source = new SourceWatch(_endpoint, _config, _filter, newTables, Signals, _progress, _log);
        await using var snapshots = new StreamSnapshots(_snapshots, _sql, _filter, Signals, _progress, _log)
        {
            NewTables = newTables,
            Rows = _rows,
        };
        var transactions = new TransactionPublisher(
            tables, _publisher, _output.Writer, start, _config[CaptureProperties.ProvideTransactionMetadata])
        {
            Xmin = _config[PostgresProperties.XminFetchIntervalMs] is var age and > 0
                ? new SlotXmin(_sql, _slot, age).ReadAsync : null,
            Complete = ReselectedColumns.Of(_config) is { } reselected
                ? (table, relation, change, transaction, token) =>
                    reselected.CompleteAsync(_sql, table, relation, change, transaction, _log, token)
                : null,
            Rows = _rows,
            IncrementalSnapshot = await snapshots.StartAsync(start, stream, _bootstrapServers, Fail, cancellation),
        };
        var changes = new ChangeStream(stream, transactions, _publisher, inProgress,
            new StreamSettings(_config[CaptureProperties.HeartbeatIntervalMs], interval)
            {
                Delivered = _progress.Delivered,
                HeartbeatAction = token =>
                    SqlSession.TryAsync(_sql, _config, CaptureProperties.HeartbeatActionQuery, _log, token),
            });
        using var stopWatch = new CancellationTokenSource();
        var watch = WatchAsync(source, stopWatch.Token);
        try
        {
            await changes.RunAsync(cancellation, hardStop.Token);
            cancellation.ThrowIfCancellationRequested();
        }
        finally
        {
            await stopWatch.CancelAsync();
            await watch;
            if (FlushOnStop && !transactions.IsOpen && _failure is null && cancellation.IsCancellationRequested)
                await FlushAsync(stream, transactions.Offset, hardStop.Token);
        }
    }

    private NewTables NewTablesOf(TableCatalog tables) => new(_sql, _config, _filter, _output, _progress, _log)
    {
        Added = (added, token) =>
        {
            _progress.Capture(TopicsOf(added));
            return tables.CaptureAsync(_rows, token);
        },
    };

    /// <summary>
    /// Records a table whose changes are skipped. Dropped tables are pruned periodically to keep the list bounded.
    /// </summary>
    private async Task NoteUnchosenAsync(uint table, CancellationToken cancellation)
    {
        const int TablesPerPrune = 256;
        var state = _output.Publication!;
        if (state.Unchosen.Contains(table))
            return;
        uint[] unchosen = [.. state.Unchosen, table];
        if (unchosen.Length % TablesPerPrune == 0)
        {
            var left = await new Catalog(_sql).NamesAsync(unchosen, cancellation);
            unchosen = [.. left.Select(t => t.Oid).Union([table])];
        }
        _output.Publication = state with { Unchosen = unchosen };
    }

    private StreamRequest RequestOf(SourceOffset start) => new(
        _slot, _config[PostgresProperties.PublicationName], _rows?.Position ?? start.End, _sql.PostgreSqlVersion.Major)
    {
        StatusInterval = TimeSpan.FromMilliseconds(_config[PostgresProperties.StatusUpdateIntervalMs]),
        Confirms = _config[PostgresProperties.LsnFlushMode] != "manual",
        NeedsWholeTransactions = NeedsWholeTransactions,
        Options = StreamRequest.OptionsOf(_config),
    };

    private async Task WatchAsync(SourceWatch source, CancellationToken cancellation)
    {
        try
        {
            await source.RunAsync(cancellation);
        }
        catch (Exception) when (cancellation.IsCancellationRequested)
        {
            // The stream has ended.
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    /// <summary>On a clean shutdown, commits and confirms all completely read transactions.</summary>
    private async Task FlushAsync(ReplicationStream stream, SourceOffset offset, CancellationToken cancellation)
    {
        var flushed = _output.Writer.CommitAsync(offset, cancellation);
        await flushed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!flushed.IsCompletedSuccessfully)
            return;
        _rows?.Store();
        await stream.TrySendStatusAsync();
    }

    /// <summary>
    /// Called on the producer thread when a position is on stable storage, so that the server may discard earlier WAL.
    /// With row state, the confirmation waits until that state is stored too.
    /// </summary>
    private void Committed(ISourceOffset committed, int transactions)
    {
        var offset = (SourceOffset)committed;
        _progress.Committed(offset, transactions);
        if (_rows is null)
            Volatile.Read(ref _stream)?.Confirm(offset.End);
    }

    private void Fail(Exception error)
    {
        if (Interlocked.CompareExchange(ref _failure, error, null) is null)
            _failed.Cancel();
    }
}
