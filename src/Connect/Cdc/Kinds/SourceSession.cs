using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>
/// One attempt's use of a database: the strategies that the CDC core calls. Owns its connections. The members for
/// signals are called during a turn at the <see cref="StreamHead"/>.
/// </summary>
internal abstract class SourceSession : IAsyncDisposable
{
    /// <summary>Compares the names of tables.</summary>
    public virtual StringComparison Comparison => StringComparison.Ordinal;

    /// <summary>Whether signals have added tables that only a new stream brings.</summary>
    public virtual bool MustRestart => false;

    /// <summary>Whether the stream has a table's changes from its creation on, without a snapshot.</summary>
    public virtual bool StreamsNewTables => true;

    /// <summary>Connects, runs the checks, applies gap.policy and takes the snapshots that are due.</summary>
    /// <returns>The committed position at which the stream starts; null if there is to be no stream.</returns>
    public abstract Task<CaptureOffset?> StartAsync(StoredOffsets stored, CancellationToken cancellation);

    /// <summary>Passes the log's transactions to the output, until it is cancelled or fails.</summary>
    public abstract Task StreamAsync(CaptureOffset start, IChangeOutput output, CancellationToken cancellation);

    /// <summary>The source's own tasks beside the stream, such as repeated checks. None of them returns.</summary>
    public abstract IEnumerable<Func<CancellationToken, Task>> TasksBeside(StreamHead head);

    /// <summary>Creates the reader of the incremental snapshots.</summary>
    public abstract IChunkSource NewChunkSource(StreamHead head);

    /// <summary>Runs heartbeat.action.query, on a connection that nothing else uses.</summary>
    public abstract Task HeartbeatActionAsync(CancellationToken cancellation);

    /// <summary>Asks for the end of the log at each step, on a connection of its own. The stream reaches it.</summary>
    public abstract IAsyncEnumerable<LogSample> SampleAsync(CancellationToken cancellation);

    /// <summary>Called on the producer's thread when a position is on stable storage.</summary>
    public virtual void Committed(CaptureOffset offset)
    {
    }

    /// <summary>Called after the stream has ended, if all of its whole transactions are committed.</summary>
    public virtual Task FlushedAsync() => Task.CompletedTask;

    /// <summary>The captured tables that the expressions name. One that names none stands for itself.</summary>
    public abstract Task<IReadOnlyList<string>> MatchAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation);

    /// <summary>The error for an expression that names no captured table; null if each names one.</summary>
    public abstract Task<UnreadableTableException?> FindUnknownAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation);

    /// <summary>Plans a blocking snapshot, which must show every transaction that the stream has published.</summary>
    /// <param name="signal">The signal that requests it.</param>
    /// <param name="tables">The tables' names.</param>
    /// <param name="offset">The stream's position.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public abstract Task<RangePlan> PlanBlockingAsync(
        Signal signal, IReadOnlyList<string> tables, CaptureOffset offset, CancellationToken cancellation);

    /// <summary>Captures the tables that a signal names, whatever the lists say.</summary>
    public abstract Task<AddedTables> AddAsync(Signal signal, CancellationToken cancellation);

    /// <summary>Queues snapshots of the tables that the stream has begun to bring.</summary>
    /// <param name="head">Has the queue.</param>
    /// <param name="requested">Tables whose snapshots the caller has queued.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public virtual Task CaptureAsync(
        StreamHead head, IReadOnlyList<string> requested, CancellationToken cancellation) => Task.CompletedTask;

    public abstract ValueTask DisposeAsync();
}

/// <summary>The result of a request to capture more tables.</summary>
/// <param name="Reads">The snapshots of their existing rows.</param>
/// <param name="Names">The names that are captured from now on, which are stored with the position.</param>
internal sealed record AddedTables(IReadOnlyList<TableSnapshot> Reads, IReadOnlyList<string> Names)
{
    /// <summary>Why nothing was added; null if the tables were.</summary>
    public Exception? Refusal { get; private init; }

    public static AddedTables Refused(Exception why) => new([], []) { Refusal = why };
}
