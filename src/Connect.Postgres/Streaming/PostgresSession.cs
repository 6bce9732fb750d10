using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Incremental;
using Millrace.Connect.Postgres.Migrations;
using Millrace.Connect.Postgres.Migrations.Io;
using Millrace.Connect.Postgres.Progress;
using Millrace.Connect.Postgres.Publications;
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
using Millrace.Connect.Sources.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// One attempt of a PostgreSQL connector. After the start, its SQL connection is used only during a turn at the
/// stream's head. Invariant: a position is stored in Kafka, and in the row state, before it is confirmed to the slot.
/// </summary>
internal sealed class PostgresSession(CaptureContext context, StartHistory history) : SourceSession
{
    /// <summary>The slot keeps what a target may lack, so that a lost journal can begin again at the target.</summary>
    private static readonly TimeSpan JournalConfirmDelay = TimeSpan.FromSeconds(10);

    private readonly ConnectorConfig _config = context.Config;
    private readonly NpgsqlConnection _sql = new();
    private readonly TableFilter _filter = new(context.Config) { IdentityChanges = history.IdentityChanges };
    private SnapshotContext _reads = null!;
    private PostgresStart? _start;
    private TableCatalog _tables = null!;
    private NewTables _newTables = null!;
    private StreamCursor _cursor = null!;
    private PositionRequests _requests = null!;
    private volatile ReplicationStream? _stream;
    private TransactionPublisher? _transactions;
    private NpgsqlConnection? _heartbeats;
    private TrackedTables? _migrated;
    private TableMigrations? _migrations;

    public override bool StreamsNewTables => false;

    private RowState? Rows => _start?.Rows;

    private CapturedTables Captured => new(_sql, _config, _filter);

    private bool WatchesMigrations =>
        _migrated is not null && _sql.PostgreSqlVersion.Major >= MigrationWatch.FirstVersion;

    private string ApplicationName => $"millrace {_config.Name}";

    private int TimeoutSeconds => _config[PostgresProperties.QueryTimeoutMs] / 1000;

    public override async Task<CaptureOffset?> StartAsync(StoredOffsets stored, CancellationToken cancellation)
    {
        var state = StoredState.Of(stored);
        var server = history.Server = await PrimaryServer.FindAsync(PostgresEndpoint.Of(_config), cancellation);
        await SqlSession.OpenAsync(_sql, server, ApplicationName, TimeoutSeconds, cancellation);
        _reads = new SnapshotContext(_config, server, _filter, new TableSchemas(_filter, _config));
        _start = new PostgresStart(context, _reads, _sql, history)
        {
            ApplicationName = ApplicationName,
            RowsStored = position => _stream?.Confirm(position),
            TablesChosen = (tables, token) => TrackAsync(state.Offset is null ? null : stored.State, tables, token),
            FindMigrated = FindMigratedAsync,
        };
        if (await _start.RunAsync(state, cancellation) is not { } start)
            return null;
        if (context.Journal is { } journal)
            start = await CommitStartAsync(journal, start, stored, cancellation);
        var known = new TableHistory(_config, _filter, _start.Tables, context.Progress.Findings, context.Log);
        _tables = new TableCatalog(_sql, _filter, _reads.Schemas, _start.Defaults, known, context.Log)
        {
            Unchosen = NoteUnchosenAsync,
            Stored = () => context.Output.Publication!.Coverage!,
        };
        _newTables = new NewTables(_sql, _config, _filter, context.Output, context.Progress, context.Log)
        {
            Added = (added, token) =>
            {
                context.Progress.Capture(_start.TopicsOf(added));
                return _tables.CaptureAsync(Rows, token);
            },
        };
        _cursor = new StreamCursor(await CapturedTables.NextTransactionAsync(_sql, cancellation));
        _requests = new PositionRequests(server);
        return start;
    }

    public override async Task StreamAsync(CaptureOffset start, IChangeOutput output, CancellationToken cancellation)
    {
        var slot = _config[PostgresProperties.SlotName];
        var stream = await ReplicationStream.StartAsync(_start!.Connection, RequestOf(start.Wal), cancellation);
        _stream = stream;
        using var inProgress = new StreamedTransactions(
            _config[PostgresProperties.StreamingSpoolDirectory] is { Length: > 0 } own ? own : Path.GetTempPath());
        _migrations = _migrated is null ? null : new(_config, new(_sql, _filter), _reads.Schemas, output, _migrated);
        _transactions = new TransactionPublisher(_config, _tables, output, start.Wal, _cursor, _requests)
        {
            Xmin = _config[PostgresProperties.XminFetchIntervalMs] is var age and > 0
                ? new SlotXmin(_sql, slot, age).ReadAsync : null,
            Complete = (ReselectedColumns.Of(_config) ?? ReselectedColumns.OfNewKeys(_config)) is { } reselected
                ? (table, relation, change, transaction, token) =>
                    reselected.CompleteAsync(_sql, table, relation, change, transaction, context.Log, token)
                : null,
            Rows = Rows,
            Migrations = _migrations,
            AtCommit = _migrations is null || context.Journal is null || !WatchesMigrations ? null
                : new CommitMigrations(new(_sql, _filter), _reads.Schemas, _migrations, _tables.AwaitDdlAsync),
            EarlyUpdates = _migrations is null ? null : new EarlyUpdates(_sql, _config, output),
            Contexts = !JournalProperties.FeedsRowTopics(_config.All) ? null
                : new(found => context.Progress.Findings.Add(found, context.Log)),
            PublishesContexts = _config[JournalProperties.WritesTopics]
                && JournalProperties.EventsOf(_config.All) is null,
        };
        var changes = new ChangeStream(stream, _transactions, inProgress, _requests, context.Progress)
        {
            KeepaliveMs = _config[PostgresProperties.StatusUpdateIntervalMs],
        };
        if (history.HasUncheckedWal)
        {
            // The previous reader's last confirmation may have arrived since the start has read the slot.
            var held = await ReplicationSlot.ReadAsync(_sql, slot, cancellation)
                ?? throw new IOException($"replication slot {slot} was dropped");
            var replay = new HistoryReplay(HistoryMark.At(start.Wal, _config), held.ConfirmedFlush, start.Wal.End);
            await changes.SkipAsync(new RepeatedWal(stream, replay, start.Wal.End, _tables), cancellation);
            history.HasUncheckedWal = false;
            Committed(start);
        }
        context.Progress.Enter(ConnectorState.Streaming); // The output is not used until the row state has caught up.
        await changes.RunAsync(cancellation);
    }

    public override IEnumerable<Func<CancellationToken, Task>> TasksBeside(StreamHead head)
    {
        yield return new SourceWatch(
            _reads.Endpoint, _config, _filter, _newTables, context.Signals, context.Progress, context.Log).RunAsync;
        yield return token => _requests.RunAsync(_stream!, token);
        if (WatchesMigrations)
            yield return token =>
                new MigrationWatch(_reads.Endpoint, $"{ApplicationName} migrations", _filter, _reads.Schemas)
                {
                    TryPlace = _requests.TryPlaceAsync,
                }.RunAsync(_migrations!, token);
        if (context.Journal is not null && StandbyState.IsStandby(_sql))
            yield return new TimelineWatch(_reads.Endpoint, $"{ApplicationName} timeline", head.Offset.Wal.Timeline)
                .RunAsync;
        if (Rows is { } rows)
            yield return token => StoreRowsAsync(rows, head, token);
    }

    public override IChunkSource NewChunkSource(StreamHead head) =>
        new VisibleChunks(context, _reads, head, _cursor, _requests)
        {
            Rows = Rows,
            IsMigrated = WatchesMigrations ? (rows, token) => _migrations!.IsCurrentAsync(rows, token) : null,
        };

    public override async IAsyncEnumerable<LogSample> SampleAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var session = new WatchSession(_reads.Endpoint, $"{ApplicationName} marks", TimeoutSeconds);
        for (var ends = new WalEnds(); ;)
        {
            var sample = await session.GetAsync(sql => ends.NextAsync(sql, cancellation), cancellation);
            if (_requests.TryMark(((LsnPosition)sample.End).End))
                await _stream!.SendStatusAsync(cancellation, wantsKeepalive: true);
            yield return sample;
        }
    }

    public override async Task HeartbeatActionAsync(CancellationToken cancellation)
    {
        if (_heartbeats is { State: not System.Data.ConnectionState.Open })
        {
            await _heartbeats.DisposeAsync();
            _heartbeats = null;
        }
        _heartbeats ??= await SqlSession.OpenAsync(_reads.Endpoint, ApplicationName, TimeoutSeconds, cancellation);
        await SqlSession.TryAsync(
            _heartbeats, _config, CaptureProperties.HeartbeatActionQuery, context.Log, cancellation);
        if (SessionBudget.IsLimited(_reads.Endpoint))
            await _heartbeats.CloseAsync();
    }

    /// <summary>The server may discard earlier WAL. With row state, that waits until the state is stored too.</summary>
    public override void Committed(CaptureOffset offset)
    {
        if (Rows is null && !history.HasUncheckedWal)
            _stream?.Confirm(offset.Wal.End);
    }

    /// <summary>Confirms all completely read transactions.</summary>
    public override async Task FlushedAsync()
    {
        if (_stream is not { } stream || _transactions is not { IsOpen: false })
            return;
        Rows?.Store();
        await stream.TrySendStatusAsync();
    }

    public override Task<IReadOnlyList<string>> MatchAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation) =>
        Captured.MatchAsync(expressions, cancellation);

    public override Task<UnreadableTableException?> FindUnknownAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation) =>
        Captured.FindUnknownAsync(expressions, cancellation);

    public override async Task<RangePlan> PlanBlockingAsync(
        Signal signal, IReadOnlyList<string> tables, CaptureOffset offset, CancellationToken cancellation)
    {
        var ranges = new PageRanges(_reads, offset, context.Log) { IsBlocking = true };
        try
        {
            await ranges.Source.OpenAsync(_cursor.Published, context.Log, cancellation);
            ranges.Tables = [.. (await new Catalog(_sql).TablesAsync(null, cancellation))
                .Where(t => tables.Contains(t.FullName))
                .Select(t => new SnapshotTable(t, signal.FilterOf(t.FullName)))];
            return ranges;
        }
        catch
        {
            await ranges.DisposeAsync();
            throw;
        }
    }

    public override async Task<AddedTables> AddAsync(Signal signal, CancellationToken cancellation)
    {
        await _newTables.CheckAsync(cancellation);
        try
        {
            var (tables, names) = await Captured.AddAsync(signal.DataCollections, cancellation);
            return new AddedTables([.. tables.Select(t => new TableSnapshot(t.FullName, signal.Id))], names);
        }
        catch (Exception e) when (e is UnreadableTableException or ConnectorException or ConfigException
            or IOException { InnerException: PostgresException })
        {
            return AddedTables.Refused(e);
        }
    }

    /// <summary>
    /// Queues snapshots of newly published tables. The stream may lack what older transactions wrote to them, so those
    /// transactions must end before the tables are read.
    /// </summary>
    public override async Task CaptureAsync(
        StreamHead head, IReadOnlyList<string> requested, CancellationToken cancellation)
    {
        var before = head.Queue;
        await _newTables.CaptureAsync(head, requested, cancellation);
        if (head.Queue != before)
            _cursor.Published =
                new PublishedTransactions(await CapturedTables.NextTransactionAsync(_sql, cancellation));
    }

    public override async ValueTask DisposeAsync()
    {
        if (_stream is not null)
            await _stream.DisposeAsync();
        if (_start is not null)
            await _start.DisposeAsync();
        if (_heartbeats is not null)
            await _heartbeats.DisposeAsync();
        await _sql.DisposeAsync();
    }

    /// <summary>Stores the row state when that is due, after committing the topics up to the same position.</summary>
    private static async Task StoreRowsAsync(RowState rows, StreamHead head, CancellationToken cancellation)
    {
        while (true)
        {
            await head.EnterAsync(cancellation);
            if (Environment.TickCount64 >= rows.StoreAt)
            {
                Invariant.That(rows.Reached <= head.Offset.Wal.End);
                await head.CommitAsync(cancellation);
                rows.Store();
            }
            var dueInMs = Math.Clamp(rows.StoreAt - Environment.TickCount64, 1, RowState.StoreIntervalMs);
            head.Leave();
            await Task.Delay(TimeSpan.FromMilliseconds(dueInMs), cancellation);
        }
    }

    /// <summary>Finds the tables' state from which migrations are published: the stored one, or else the catalog's.
    /// </summary>
    private async Task TrackAsync(
        byte[]? stored, IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        if (!_config[MigrationProperties.Provide])
            return;
        var catalog = new Definitions(_sql, _filter);
        _migrated = TrackedTables.Parse(stored) ?? TrackedTables.Of(await catalog.InTransactionAsync(
            () => catalog.TablesAsync([.. tables.Select(table => table.Oid)], cancellation), cancellation));
        context.Output.PositionState = new CaptureState(_migrated, null);
    }

    private async Task<CaptureOffset> CommitStartAsync(
        JournalStart journal, CaptureOffset start, StoredOffsets stored, CancellationToken cancellation)
    {
        if (await new EventTrigger(_sql, _config).ApplyAsync(cancellation) is { } refused)
            context.Progress.Findings.Add(refused, context.Log);
        var selection = new Selection(_config, stored.Position is not { } position ? null
            : CaptureOffset.Of(LsnPosition.Parse, position, stored.State).Stored.Lists);
        var tables = _start!.Tables;
        _migrated = await new SelectionChanges(_sql, _filter, selection, journal)
        {
            Requested = start.Queue.AddedTables,
        }.NoteAsync(tables, _migrated, cancellation);

        // In another history the stored OIDs may be those of other tables.
        if (journal.IsRewound && _migrated is { } former)
        {
            await TrackAsync(null, tables, cancellation);
            new MaskCheck(_config, new HiddenColumns(_config, TableStep.AliasesOf)).RequireAfterGap(
                [.. former.Tables.Values.Select(it => it.State)], _migrated.Tables.Values.Select(it => it.State));
        }
        return await journal.CommitAsync(start with { Stored = new(_migrated, selection.Current) }, cancellation);
    }

    private async Task<HashSet<uint>> FindMigratedAsync(CancellationToken cancellation)
    {
        if (_migrated?.Tables is not { } known)
            return [];
        var now = await new Definitions(_sql, _filter).FingerprintsAsync([.. known.Keys], cancellation);
        return [.. known.Keys.Where(oid => known[oid].Fingerprint != now.GetValueOrDefault(oid))];
    }

    /// <summary>
    /// Records a table whose changes are skipped. Dropped tables are pruned periodically to keep the list bounded.
    /// </summary>
    private async Task NoteUnchosenAsync(uint table, CancellationToken cancellation)
    {
        const int TablesPerPrune = 256;
        var state = context.Output.Publication!;
        if (state.Unchosen.Contains(table))
            return;
        uint[] unchosen = [.. state.Unchosen, table];
        if (unchosen.Length % TablesPerPrune == 0)
        {
            var left = await new Catalog(_sql).NamesAsync(unchosen, cancellation);
            unchosen = [.. left.Select(t => t.Oid).Union([table])];
        }
        context.Output.Publication = state with { Unchosen = unchosen };
    }

    private StreamRequest RequestOf(LsnPosition start) => new(_config[PostgresProperties.SlotName],
        _config[PostgresProperties.PublicationName], Rows?.Position ?? _start!.UncheckedFrom ?? start.End,
        _sql.PostgreSqlVersion.Major)
    {
        StatusInterval = TimeSpan.FromMilliseconds(_config[PostgresProperties.StatusUpdateIntervalMs]),
        Confirms = _config[PostgresProperties.LsnFlushMode] != "manual",
        ConfirmDelay = context.Journal is null ? UntilBackedUp() : new(() => JournalConfirmDelay),
        Guard = history.StandbyGuard,
        NeedsWholeTransactions = history.NeedsWholeTransactions,
        Options = StreamRequest.OptionsOf(_config),
    };

    /// <summary>The slot keeps what a restore would lose, so that the source then continues without a gap.</summary>
    private DelayedPositions? UntilBackedUp() =>
        history.Unconfirmed ??= _config.Context.LogHoldTime is { } hold ? new(hold) : null;
}
