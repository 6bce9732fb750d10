using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>The signals of a <see cref="SourceKind"/>. Used only during a turn at the stream's head.</summary>
internal sealed class SourceSignals(CaptureContext context, StreamHead head, SignalQueue arrived)
    : SignalHandler(context.Config, arrived, context.Notices, context.Source.Log)
{
    /// <summary>Signals in the stream. They end with the attempt, because the next one reads them again.</summary>
    private readonly Queue<Signal> _streamed = new();

    public bool HasStreamed => _streamed.Count > 0;

    protected override StringComparison Comparison =>
        context.Source.Tables.IgnoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

    public override void Add(Signal signal) => _streamed.Enqueue(signal);

    /// <summary>Applies the waiting signals, and stores their effect with the position after them.</summary>
    /// <exception cref="TablesAddedException">The stream must start again.</exception>
    public async Task ApplyAllAsync(CancellationToken cancellation)
    {
        var (version, senders) = (context.Source.Tables.Version, new List<Signal>());
        try
        {
            while (_streamed.TryDequeue(out var signal) || TryTake(out signal))
            {
                senders.Add(signal);
                head.Queue = await ApplyAsync(signal, head.Queue, head.Offset.Log.Describe(), cancellation);
            }

            await head.CommitAsync(cancellation);
        }
        catch (Exception e)
        {
            var refusal = e is not OperationCanceledException ? SignalRefusal.Of(e, isUnknownTable: false)
                : new("the connector stopped before it stored the request; send it again", IsUnknownTable: false);
            senders.ForEach(signal => signal.Response?.TrySetResult(refusal));
            throw;
        }

        senders.ForEach(signal => signal.Response?.TrySetResult(null));
        if (context.Source.Tables.Version != version)
            throw new TablesAddedException();
    }

    protected override async Task<IReadOnlyList<string>> MatchAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation) =>
        expressions.Count == 0 ? [] : SourceTable.Match(expressions, await CapturedAsync(cancellation));

    protected override async Task<Exception?> FindUnknownAsync(
        IReadOnlyList<string> expressions, CancellationToken cancellation)
    {
        var captured = await CapturedAsync(cancellation);
        return SourceTable.Match(expressions, captured).Except(captured.Select(t => t.FullName)).FirstOrDefault()
            is not { } unknown ? null : new UnreadableTableException("UNKNOWN_SCHEMA",
                $"{unknown} names no captured table",
                $"check the name, or capture the table with 'millrace cdc add {context.Config.Name} TABLE'");
    }

    protected override async Task<SnapshotQueue> BlockAsync(
        Signal signal, IReadOnlyList<string> names, SnapshotQueue queue, CancellationToken cancellation)
    {
        await using var database = await context.OpenAsync(cancellation);
        var isSelect = context.Kind.Properties.Relational;
        var reads = (await context.CapturedAsync(database, cancellation)).Where(t => names.Contains(t.FullName))
            .Select(table => (table, new TableSnapshot(table.FullName, signal.Id)
            {
                Select = isSelect ? signal.FilterOf(table.FullName) : null,
                Filter = isSelect ? null : signal.FilterOf(table.FullName),
            }));
        await using var view = await database.OpenViewAsync(
            context.Config[SnapshotProperties.MaxThreads], head.Offset.Log, cancellation);
        var snapshot = new ViewSnapshot(context, view, head.Offset with { Queue = queue }) { IsBlocking = true };
        return (await snapshot.RunAsync(reads, cancellation)).Queue;
    }

    protected override async Task<SnapshotQueue> AddAsync(
        Signal signal, SnapshotQueue queue, CancellationToken cancellation)
    {
        await using var database = await context.OpenAsync(cancellation);
        var all = await database.TablesAsync(cancellation);
        var names = signal.DataCollections;
        if (names.Except(all.Select(t => t.FullName)).FirstOrDefault() is { } unknown)
        {
            Refuse(signal, new UnreadableTableException(
                "UNKNOWN_SCHEMA", $"there is no table {unknown}", "give its exact, qualified name"));
            return queue;
        }

        var captured = all.Where(t => names.Contains(t.FullName) || context.Source.Tables.Includes(t)).ToList();
        var found = await new SourceChecks(context.Source).RunAsync(database, all, captured, cancellation);
        if (found.FindAll(f => f.Severity != Severity.Hint) is { Count: > 0 } errors)
        {
            Refuse(signal, new ConnectorException(errors));
            return queue;
        }

        foreach (var name in names)
            context.Source.Tables.Add(name);
        await Notices.StartedAsync(signal.Id, names, cancellation);
        return queue.Add(names.Select(name => new TableSnapshot(name, signal.Id) { IsAttach = true })) with
        {
            AddedTables = [.. queue.AddedTables.Union(names)],
        };
    }

    private async Task<List<SourceTable>> CapturedAsync(CancellationToken cancellation)
    {
        await using var database = await context.OpenAsync(cancellation);
        return await context.CapturedAsync(database, cancellation);
    }
}

/// <summary>Ends a stream, so that the next one has the added tables.</summary>
internal sealed class TablesAddedException() : Exception("tables were added, so the stream starts again");
