using Millrace.Streams.Moments;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>The way from one moment of a store to a later one.</summary>
/// <param name="From">Null for a fill's first step, which reads all rows.</param>
internal readonly record struct Step(Moment? From, Moment To);

/// <summary>
/// The operators of a source's view. Their state follows from a moment, so it is temporary and is not logged. It has
/// the thread of its fill, and then that of the run. After an error it is only disposed of.
/// </summary>
internal sealed class ViewFlow : IStoredInputs, IDisposable
{
    private readonly StateStore _state;
    private readonly IReadOnlySet<string> _peerIds;
    private readonly MomentInputs _stored;
    private readonly MomentInputs _peers;
    private readonly OperatorContext _context;
    private readonly Output _output;
    private readonly Dataflow _dataflow;
    private long _recordsIn;
    private long _jsonTexts;

    /// <param name="peers">The views of its fill, whose rows are in the fill's store until they join the run.</param>
    public ViewFlow(RunContext run, PlannedView view, IReadOnlySet<string> peers, CancellationToken cancellation)
    {
        View = view;
        _peerIds = peers;
        _state = StateStore.Temporary(run.Services.Host.Directory, run.Services.Host.Limits);
        _stored = new MomentInputs(cancellation);
        _peers = new MomentInputs(cancellation);
        Outbox = new Outbox(run, view, _state, cancellation);
        _context = new OperatorContext(_state, Outbox.Drop, cancellation)
        {
            Stored = this,
            CountJsonTexts = count => _jsonTexts += count,
        };
        _output = new Output(view.Plan, _context);
        _dataflow = new Dataflow(view.Plan.Root, _context, _output.Push);
    }

    public PlannedView View { get; }

    public Outbox Outbox { get; }

    public string? Warning { get; private set; }

    public IReadOnlyList<SqlFinding>? Findings { get; private set; }

    public IStoredScan Scan(ScanNode scan, int[] needed, Push next) =>
        (_peerIds.Contains(scan.Relation.StoreId) ? _peers : _stored).Scan(scan, needed, (row, count) =>
        {
            _recordsIn++;
            next(row, count);
        });

    /// <summary>Whether the clock alone would change the view.</summary>
    public bool IsDue(long now) => _dataflow.IsDue(now);

    /// <summary>Returns the changes of the result, which must be read before the next call.</summary>
    /// <param name="now">The value of now(), in microseconds.</param>
    public IEnumerable<Change> Advance(Step stored, Step peers, long now)
    {
        if (stored.From is null)
            _context.Time = now;

        // Joins read the peers at their old moment while the other inputs advance.
        if (peers.From is { } before)
            _peers.Advance(before, before);
        var hasInput = _stored.Advance(stored.From, stored.To);
        hasInput |= _peers.Advance(peers.From, peers.To);
        if (!hasInput && stored.From is not null && !IsDue(now))
            return [];
        _context.Time = now;
        _dataflow.Flush();
        Warning = DroppedTopics.WarningOf(View.Relation, _context.StaleRows, _context.Failures);
        Findings = ObjectFindings.OfRun(View.Relation, _context.StaleRows, _context.Failures, _jsonTexts, feed: null);
        return _output.Drain();
    }

    /// <summary>Builds the indexes that its joins need of a peer's rows in the source's store.</summary>
    public void IndexPeer(string id, Moment stored) => _peers.BuildIndexes(id, stored);

    public QueryStatus WithCounts(QueryStatus status) => status with
    {
        StateBytes = _state.Bytes,
        MemoryBytes = _state.MemoryBytes,
        RecordsIn = _recordsIn,
        RecordsOut = Outbox.Records,
        Dropped = Outbox.Dropped,
        FailedRows = _context.Failures.Count,
        Epochs = Outbox.Epochs,
    };

    /// <inheritdoc cref="StateStore.Evict"/>
    public void Evict() => _state.Evict();

    public void Dispose()
    {
        _stored.Dispose();
        _peers.Dispose();
        _state.Dispose();
    }

    public static long Now(TimeProvider time) => Times.Of(time.GetUtcNow().UtcDateTime);
}
