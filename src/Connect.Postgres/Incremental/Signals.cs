using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Snapshots.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Protocol;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>Applies signals to the snapshot queue. Owned by the streaming task.</summary>
internal sealed class Signals(
    ConnectorConfig config, SignalQueue arrived, CapturedTables tables, NewTables newTables, SnapshotNotices notices,
    Action<Notice> log) : SignalHandler(config, arrived, notices, log)
{
    private SourceOffset? _position;
    private PublishedTransactions? _published;

    /// <summary>Set when tables were added: the first transaction whose changes to them are all streamed.</summary>
    public uint? AddedSince { get; private set; }

    /// <summary>
    /// Runs a blocking snapshot while the stream is paused. Returns the position, including what is left for an
    /// incremental snapshot.
    /// </summary>
    public Func<BlockingRequest, CancellationToken, Task<SourceOffset>> Block { get; init; } =
        (request, _) => Task.FromResult(request.Position);

    public ValueTask<SnapshotQueue> ApplyAsync(
        Signal signal, SnapshotQueue queue, SourceOffset position, PublishedTransactions published,
        CancellationToken cancellation)
    {
        (AddedSince, _position, _published) = (null, position, published);
        return ApplyAsync(signal, queue, $"{position.End}", cancellation);
    }

    protected override async Task<IReadOnlyList<string>> MatchAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation) =>
        await tables.MatchAsync(expressions, cancellation);

    protected override async Task<Exception?> FindUnknownAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation) =>
        await tables.FindUnknownAsync(expressions, cancellation);

    protected override async Task<SnapshotQueue> BlockAsync(
        Signal signal, IReadOnlyList<string> names, SnapshotQueue queue, CancellationToken cancellation)
    {
        var position = _position! with { IncrementalSnapshot = queue.ToJson() };
        var end = await Block(new BlockingRequest(signal, names, position, _published!), cancellation);
        return SnapshotQueue.FromJson(end.IncrementalSnapshot);
    }

    protected override Task<SnapshotQueue> TablesChangedAsync(SnapshotQueue queue, CancellationToken cancellation) =>
        CaptureAsync(queue, _position!, [], cancellation);

    protected override async Task<SnapshotQueue> AddAsync(
        Signal signal, SnapshotQueue queue, CancellationToken cancellation)
    {
        await newTables.CheckAsync(cancellation);
        (IReadOnlyList<TableDescription> Tables, IReadOnlyList<string> Names) added;
        try
        {
            added = await tables.AddAsync(signal.DataCollections, cancellation);
        }
        catch (Exception e) when (e is UnreadableTableException or ConnectorException or ConfigException
            or IOException { InnerException: Npgsql.PostgresException })
        {
            Refuse(signal, e);
            return queue;
        }
        var names = added.Tables.Select(t => t.FullName).ToList();
        await Notices.StartedAsync(signal.Id, names, cancellation);
        queue = queue.Add(names.Select(name => new TableSnapshot(name, signal.Id))) with
        {
            AddedTables = [.. queue.AddedTables.Union(added.Names)],
        };
        return await CaptureAsync(queue, _position!, added.Tables, cancellation);
    }

    /// <summary>
    /// Queues snapshots of newly published tables. The stream may lack what older transactions wrote to them, so those
    /// transactions must end before the tables are read.
    /// </summary>
    private async Task<SnapshotQueue> CaptureAsync(SnapshotQueue queue, SourceOffset position,
        IReadOnlyList<TableDescription> requested, CancellationToken cancellation)
    {
        var next = await newTables.CaptureAsync(queue, position, requested, cancellation);
        if (next != queue)
            AddedSince = await newTables.NextTransactionAsync(cancellation);
        return next;
    }
}

/// <summary>A request for a blocking snapshot.</summary>
/// <param name="Signal">The signal that requests it.</param>
/// <param name="Tables">The tables' names.</param>
/// <param name="Position">The stream's position.</param>
/// <param name="Published">The published transactions, all of which the snapshot must show.</param>
internal sealed record BlockingRequest(
    Signal Signal, IReadOnlyList<string> Tables, SourceOffset Position, PublishedTransactions Published);
