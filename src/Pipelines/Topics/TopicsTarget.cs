using System.Collections.Immutable;
using System.Diagnostics;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Owning;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// The Debezium topics of a capture's tables, written as a plain connector writes them, or else as
/// <see cref="RowTopics"/>, as a stream's <see cref="OwnTopics"/> always are. Invariants:
/// 1. A checkpoint is in the Kafka transaction of the changes before it, so each change is written once.
/// 2. No record is committed after a plain connector's before the <see cref="PlainEnd"/> is.
/// </summary>
internal sealed class TopicsTarget : ITarget
{
    /// <summary>How often a position is stored that has moved in the source's log. A verification waits for it.
    /// </summary>
    private static readonly TimeSpan MovedInterval = TimeSpan.FromSeconds(2);

    /// <summary>How often any other progress mark is stored, so that the journal can be trimmed.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);
    private readonly TargetContext _context;
    private readonly OwnTopics? _own;
    private readonly TopicAccess _access;
    private readonly RequestRouter _router;
    private readonly TopicsOutput _output;
    private readonly WrittenTopics _topics;
    private readonly LeftReaders _leftReaders;
    private readonly WholeTopics _whole = new();
    private readonly TopicRefills _refills = new();
    private readonly long _openedAtMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    private volatile JournalPosition? _lastMark;

    /// <summary>Set by the claim if the capture has millrace.topics.events.</summary>
    private volatile RowTopics? _rows;

    /// <summary>Whether the last position came with a new state, which the run's report may not show yet.</summary>
    private volatile bool _mayNeedCopy = true;
    private long _storedAt;

    private TopicsTarget(SourceKind kind, TargetContext context, OwnTopics? own)
    {
        _own = own;
        context = own is null ? context : context with { Capture = own.WriterOf(context.Capture, context.Config) };
        _context = context with { BootstrapServers = context.Capture.BootstrapServers ?? context.BootstrapServers };
        _access = kind.Access(context.Capture, _context.BootstrapServers);
        _router = new RequestRouter(context.Capture.ClientSettings(_context.BootstrapServers));
        _output = new TopicsOutput(kind, _context, _router);
        _topics = new WrittenTopics(_router);
        _leftReaders = new LeftReaders(_context, _router);
    }

    public TargetAbilities Abilities { get; } =
        new() { Content = JournalContent.Events, KeepsHistory = true, CountsEqualRows = true };

    public bool AwaitsCopy => _rows?.AwaitsCopy == true;

    /// <summary>By the tables' full names; null without <see cref="RowTopics"/>. Thread-safe.</summary>
    public IReadOnlyDictionary<string, TopicRoute>? Routes => _rows?.Routes.ByTable;

    public JournalPosition? Durable => _output.Durable?.Position;

    /// <summary>The topics have every change before it. It passes the marks that are not stored. Thread-safe.</summary>
    public JournalPosition? Reached
    {
        get
        {
            var reached = _lastMark is { } mark && ReferenceEquals(_output.Queued, _output.Durable) ? mark : Durable;
            return _mayNeedCopy || AwaitsCopy ? null : reached;
        }
    }

    /// <summary>Ends when <see cref="Reached"/> may have moved, so take it before that. Thread-safe.</summary>
    public Task Moved => _output.Moved;

    private string? Events => JournalProperties.EventsOf(_context.Capture.Given);

    private bool LeavesRows => _own?.LeavesRows(_context.Config.Compatibility) == true;

    /// <param name="own">Null for the capture's topics.</param>
    public static Task<ITarget> OpenAsync(
        ConnectorPlugins plugins, TargetContext context, OwnTopics? own, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        return Task.FromResult<ITarget>(
            new TopicsTarget(((CapturePlugin)plugins.Of(context.Capture.Given)).Kind, context, own));
    }

    /// <summary>Counts this session's records, and those that wait here or in the capture. Thread-safe.</summary>
    /// <param name="captured">The capture's own report, which names the tables.</param>
    public List<TopicLag> LagsBehind(IReadOnlyList<TopicLag> captured) =>
    [
        .. from lag in captured.Select(it => it with { Topic = TopicOf(it), Committed = 0 })
               .Concat(_output.Writer.Pending.Topics)
           where lag.Topic != _context.Capture[KafkaProperties.OffsetStorageTopic]
           group lag by lag.Topic into stages
           select stages.First() with
           {
               Committed = stages.Sum(it => it.Committed),
               Waiting = stages.Sum(it => it.Waiting),
               WaitingBytes = stages.Sum(it => it.WaitingBytes),
               WaitingSeconds = stages.Max(it => it.WaitingSeconds),
           },
    ];

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation)
    {
        if (_own is null)
            await AwaitJournalAsync(cancellation);
        _output.Activity = "the position of the tables' topics is being read";
        await _output.GuardAsync(async stop =>
        {
            var followsPlainConnector = await _output.OpenAsync(stop) is { Position: { } stored }
                && TopicsOffset.IsPlain(stored);
            if (followsPlainConnector && await PlainEnd.FindAsync(_router, _access, stop) is { } end)
                await _output.Writer.WriteAsync(end.ToRecord(_context.Capture), stop);
        }, cancellation);
        _output.Activity = null;
        if (Events is not null)
        {
            var stored = _output.Durable?.Stored.Routes ?? [];
            var routes = new TopicRoutes(stored) { NameOf = NameOf, LeavesRows = LeavesRows };
            _rows = new RowTopics(_context, _output, _router, routes);
        }
        if (_output.Durable is not var (position, state))
            return null;
        _topics.Ids = state.TopicIds.ToImmutableDictionary();
        _whole.ByName = state.Whole;
        await _topics.LookAsync([.. _topics.Ids.Keys], cancellation);
        if (state.Events != Events)
            await RequireNoTopicsAsync(state, cancellation);
        return new Checkpoint(position, state.Tables);
    }

    public Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        _output.GuardAsync(stop => AppendAsync(changes, stop), cancellation);

    public Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation) =>
        _output.GuardAsync(async stop =>
        {
            await AppendAsync(changes, stop);
            if (state is not null && MayLackChanges(state))
            {
                _whole.ForgetAll();
                _rows?.Routes.ForgetOrigins(_rows.Routes.ByTable.Keys);
            }
            _mayNeedCopy = state is not null && position != _lastMark;
            var offset = new TopicsOffset(position, StateWith(state));
            if (_output.HasRecords || IsDue(offset))
            {
                _storedAt = Stopwatch.GetTimestamp();
                await _output.CompleteAsync(offset, waits: state is not null, stop);
            }
            _lastMark = position;
            _output.NoteMove();
        }, cancellation);

    public CopyReason? CopyReasonAfter(Migration migration) =>
        _rows is null ? CheapestStep.ForTopic(migration).Reason
        : CheapestStep.ForRowTopic(migration, leavesRows: LeavesRows).Reason;

    public async Task<IReadOnlyList<string>> LostAsync(
        IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        var routed = tables.Select(Routed).ToList();
        await LookAsync(routed, cancellation);
        var lost = routed.Where(table => _topics.IsLost(table.Topic)).Select(table => table.FullName);
        return [.. lost.Union(_rows is { } rows ? await rows.FindOutdatedAsync(tables, cancellation) : [])];
    }

    public CopyReason? CopyReasonOf(string table) =>
        _rows?.Routes.Find(table) is { } route ? CopyReasons.Stored(route.CopyReasonCode, route.CopyReason) : null;

    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        Invariant.That(order.Missed.Count == 0); // The migrations before the view have come as changes.
        if (_rows is { } prepared)
            await _output.GuardAsync(stop => prepared.PrepareAsync(order, stop), cancellation);
        var whole = order.WithoutPartial();
        var tables = whole.Tables.Select(described => Routed(described.Table.Names)).ToList();
        await LookAsync(tables, cancellation);

        // The copy writes each row that a topic lacks, and so finds those again that are still too large.
        var names = tables.FindAll(table => !_refills.IsFilled(table)).ConvertAll(string? (table) => table.FullName);
        _context.Withdraw(finding => finding.Name == LargeEvents.FindingName && names.Contains(finding.Table));
        if (_rows is { } rows)
        {
            rows.Routes.ForgetOrigins(tables.Where(it => _topics.IsLost(it.Topic)).Select(it => it.FullName));
            return new RowTopicsCopy(order, rows, _output, _router)
            {
                Context = _context,
                Hidden = new ClearValuesReport(_context, _access)
                {
                    LogicalName = _own?.CapturePrefix,
                    Announced = new AnnouncedValues(_router, rows.MigrationsTopic),
                },
                Switch = stop =>
                {
                    _topics.Restore(tables.Select(table => table.Topic));
                    rows.Restore(whole);
                    return LookAsync(tables, stop);
                },
            };
        }
        await BeginRefillsAsync(order, cancellation);
        var unfilled = order.Tables.Where(it => !_refills.IsFilled(it.Table.Names)).ToList();
        var starts = new Dictionary<string, long>();
        return new TopicsCopy(order with { Tables = unfilled }, _output, _access, _router)
        {
            Context = _context,
            Starts = starts,
            IsTooLong = _refills.IsTooLong,
            FillStep = _refills.Next is null ? null : ContinueRefillsAsync,
            Switch = stop =>
            {
                _topics.Restore(tables.Select(table => table.Topic));
                _whole.Restore(whole, starts);
                _refills.Renew([]);
                return LookAsync(tables, stop);
            },
        };
    }

    public Task<string?> ActivityAsync(CancellationToken cancellation) => Task.FromResult(_output.Activity);

    public ValueTask DisposeAsync()
    {
        _refills.Dispose();
        _output.Dispose();
        _router.Dispose();
        return default;
    }

    /// <summary>The capture fences the topics' producer before it begins its journal.</summary>
    private async Task AwaitJournalAsync(CancellationToken cancellation)
    {
        _output.Activity = "the capture has not begun its journal";
        using var journal = new CaptureJournal(_context.Capture, _context.BootstrapServers);
        for (var attempt = 0; await journal.EndAsync(cancellation) is null; attempt++)
            await Task.Delay(JournalSearch.PauseAfter(attempt), cancellation);
    }

    private string NameOf(string journaled) => _own?.Rename(journaled) ?? journaled;

    private JournalTable Routed(JournalTable table) => _rows?.Routed(table) ?? table;

    private string TopicOf(TopicLag captured) => _rows?.Routes.Find(captured.Table ?? "")?.Topic ?? captured.Topic;

    /// <summary>No reader expects a second format in a topic.</summary>
    private async Task RequireNoTopicsAsync(TopicsState state, CancellationToken cancellation)
    {
        var topics = StoredTopics.Of(state).ToHashSet();
        await _topics.LookAsync(topics, cancellation);
        var existing = topics.Where(topic => _topics.Ids.ContainsKey(topic) && !_topics.IsLost(topic)).ToList();
        if (existing.Count > 0)
            throw new ConnectorException(
                $"the tables' topics were written as {state.Events ?? "a plain connector's"}, and the format of a "
                + "topic cannot change",
                $"restore the former options, or delete {NameList.Of(existing)} with --force, which are then "
                + "written again");
        topics.UnionWith(Core.TargetState.Parse(state.Tables).NamesOf(_ => true).Select(it => NameOf(it.Topic)));
        _topics.Ids = topics.ToImmutableDictionary(topic => topic, string? (_) => null);
    }

    private async Task AppendAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        foreach (var change in changes)
        {
            if (change.Migration is { RenamesTable: true, Before: { } before, After: { } after })
            {
                await _output.Writer.EnsureTopicsAsync(cancellation);
                await new ConnectorParts(_context.Capture)
                    .FollowRenameAsync(_router, before.FullName, after.FullName, cancellation);
            }
            if (_rows is { } rows)
            {
                await rows.WriteAsync(change, cancellation);
                continue;
            }
            if (change is { Migration: { } migration, Table: { } table })
            {
                _refills.NoteMigration(table.Topic);
                var hasNewName = migration.Before is null || migration.RenamesTable;
                _whole.Follow(migration, table, hasNewName && await IsUnusedAsync(table.Topic, cancellation));
                await _leftReaders.FollowAsync(migration, table, cancellation);
            }
            await _output.WriteAsync(change, cancellation);
        }
    }

    private async Task<bool> IsUnusedAsync(string topic, CancellationToken cancellation)
    {
        try
        {
            return (await _router.RangesAsync(topic, cancellation))?.Values.Any(range => range.End > 0) != true;
        }
        catch (ClusterException)
        {
            return false; // A topic that SQL has just created may have no leader yet, which only costs a copy.
        }
    }

    /// <summary>A gap orders a copy of all tables.</summary>
    private bool MayLackChanges(string state) =>
        !TopicRefill.IsPossibleWith(_context.Capture) || Core.TargetState.Parse(state).CopiesAll is not null;

    /// <summary>Finishes the refills of small topics, and takes one step of the first large one.</summary>
    private async Task BeginRefillsAsync(CopyOrder order, CancellationToken cancellation)
    {
        var wanted = new List<TopicRefill>();
        foreach (var described in order.Tables)
        {
            var table = described.Table.Names;
            if (!TopicRefill.MayReplace(order, table.FullName)
                || _whole.Find(table.Topic) is not { Reshapes: > 0 } whole)
                continue;
            if (whole.Former is { } former)
                await LookAsync([former], cancellation);
            if (_topics.IsLost(table.Topic) || _topics.IsLost(whole.Former?.Topic ?? ""))
                continue;
            wanted.Add(new TopicRefill(whole, _output, _router)
            {
                Context = _context,
                Progress = order.Progress,
                Described = described,
            });
        }
        _refills.Renew(wanted);
        while (_refills.Next is { } refill)
        {
            await _output.GuardAsync(refill.StepAsync, cancellation);
            if (!refill.HasEnded)
                return;
        }
    }

    /// <inheritdoc cref="ITableCopy.FillStep"/>
    private async Task<bool> ContinueRefillsAsync(CancellationToken cancellation)
    {
        if (_refills.Next is not { } refill || _whole.Find(refill.Table.Topic) != refill.Whole)
            return false;
        await LookAsync([refill.Table, refill.Whole.Former ?? refill.Table], cancellation);
        await _output.GuardAsync(refill.StepAsync, cancellation);
        refill.ReportRows();
        return _refills.Next is not null;
    }

    private TopicsState StateWith(string? tables)
    {
        var last = _output.Queued?.Stored;
        if (tables is null && last is not null && ReferenceEquals(last.TopicIds, _topics.Ids)
            && ReferenceEquals(last.Whole, _whole.ByName) && ReferenceEquals(last.Routes, _rows?.Routes.ByTable))
            return last;
        return new TopicsState(
            tables ?? last?.Tables ?? throw new InvalidOperationException("the first commit has no state"),
            _topics.Ids)
        { Whole = _whole.ByName, Events = Events, Routes = _rows?.Routes.ByTable };
    }

    private bool IsDue(TopicsOffset offset)
    {
        if (_output.Queued is not { } last || !ReferenceEquals(last.Stored, offset.Stored))
            return true;

        // An erasure restarts the capture, and waits for a stored position from after that.
        var hasMoved = last.Position.Source != offset.Position.Source
            || (last.Position.CurrentAtMs < _openedAtMs && offset.Position.CurrentAtMs >= _openedAtMs);
        return (hasMoved || last.Position.Offset != offset.Position.Offset)
            && Stopwatch.GetElapsedTime(_storedAt) >= (hasMoved ? MovedInterval : IdleInterval);
    }

    /// <summary>A producer keeps what it knows of a topic, so only a new session can write a deleted one.</summary>
    private async Task LookAsync(IEnumerable<JournalTable> tables, CancellationToken cancellation)
    {
        if (await _topics.LookAsync(tables.Select(table => table.Topic).ToHashSet(), cancellation) is { } deleted)
            throw new IOException($"topic {deleted} was deleted, so its table is copied again");
    }
}
