using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Where the rows of a table are loaded.</summary>
/// <param name="Stage">Null for the table itself.</param>
/// <param name="Unparsed">Set if the source's own text of the rows can be loaded.</param>
internal sealed record Destination(DescribedTable Table, Stage? Stage, UnparsedCopy? Unparsed = null)
{
    /// <summary>Whether the table may have some of the loaded keys already, whose rows are then overwritten.</summary>
    public bool MayHaveKeys { get; init; }
}

/// <summary>One session of a copy. Each of its transactions passes its fence. Used by one job at a time.</summary>
internal sealed class Loader(Database database, int number, TargetWriter target)
{
    private readonly PipelineStore _store = new(database);
    private bool _isOpen;
    private SinkPipeline? _pipeline;
    private (Destination Destination, RowWriter Writer)? _last;

    public Database Database => database;

    public int Number => number;

    public long Commits { get; private set; }

    /// <summary>Whether the session is the pipeline's own, which commits the rows and passes its own fence.</summary>
    public bool IsShared => ReferenceEquals(database, target.Database);

    private OffsetUpdate Fence => _store.Advance(PipelineStore.Copy, number, Commits);

    public async Task OpenAsync(CancellationToken cancellation)
    {
        if (_isOpen || IsShared)
            return;
        database.Altered = target.Context.Altered;
        await database.OpenAsync(cancellation);
        await database.KeepSettingsAsync(cancellation);
        _isOpen = true;
    }

    /// <summary>Loads and commits the rows of a condition, and returns how many the view has.</summary>
    public async Task<long> LoadAsync(
        CopyOrder order, Destination destination, string? condition, CancellationToken cancellation)
    {
        if (destination.Unparsed is { } unparsed && database is PostgresDatabase postgres
            && await unparsed.TryLoadAsync(postgres, condition, Fence, cancellation) is { } loaded)
        {
            Commits++;
            return loaded;
        }
        if (!ReferenceEquals(_last?.Destination, destination))
            _last = (destination, NewWriter(destination));
        var table = destination.Table.Table;
        var writer = _last.Value.Writer;
        var rows = 0L;
        await foreach (var changes in order.View.ReadAsync(table, condition, cancellation))
        {
            foreach (var change in changes)
            {
                if (writer.Convert(table.Names, change) is not { } record)
                    continue;
                if (!writer.HasRoomFor(record))
                    await CommitAsync(writer, cancellation);
                writer.Add(table.Names, record);
            }
            await CommitAsync(writer, cancellation);
            rows += changes.Count;
            order.Progress.Advance(table.Names.FullName, changes.Count);
        }
        return rows;
    }

    /// <summary>Commits the deletes among a table's changes. Returns false at a truncate or a refusal.</summary>
    public async Task<bool> TryRepeatDeletesAsync(CopyOrder order, DescribedTable table, CancellationToken cancellation)
    {
        var names = table.Table.Names;
        var writer = NewWriter(new Destination(table, Stage: null) { MayHaveKeys = true });
        try
        {
            await foreach (var changes in order.ChangesOf(names.FullName, cancellation))
            {
                var records = changes.Select(change => writer.Convert(names, change)).OfType<SinkRecord>().ToList();
                if (records.Exists(record => record.Kind == ChangeKind.Truncate))
                    return false;
                await DeleteAsync(records.FindAll(record => record.Kind == ChangeKind.Delete));
                order.Progress.Advance(names.FullName, 0);
            }
            return true;
        }
        catch (TableRefusedException) when (!database.IsInTransaction)
        {
            return false;
        }

        async Task DeleteAsync(List<SinkRecord> deletes)
        {
            foreach (var some in deletes.Chunk(database.Settings.BatchSize))
            {
                Array.ForEach(some, delete => writer.Add(names, delete));
                await CommitAsync(writer, cancellation);
            }
        }
    }

    /// <summary>Deletes the rows of a condition, and commits.</summary>
    public async Task DeleteAsync(Table table, string condition, CancellationToken cancellation)
    {
        await database.BeginAsync(cancellation);
        await database.QueryAsync($"DELETE FROM {database.Dialect.RowsOf(table)} WHERE {condition}", cancellation);
        await database.CommitAsync([], Fence, cancellation);
        await database.EndAsync(cancellation);
        Commits++;
    }

    /// <summary>Each batch commits, so that a document's new column never ends a transaction in MySQL.</summary>
    private async Task CommitAsync(RowWriter writer, CancellationToken cancellation)
    {
        await (IsShared ? writer.FlushAsync(cancellation) : writer.CommitAsync(Fence, cancellation));
        Commits++;
    }

    private RowWriter NewWriter(Destination destination)
    {
        var log = target.Context.Log;
        var tables = new Tables(database, log)
        {
            MustExist = _ => destination.Table.Row is not null,
            Found = target.Context.Found,
        };
        var writer = new BatchWriter(database, tables, [], log)
        {
            // A source without definitions may return a row twice.
            HasOnlyNewRows = destination is { Table.Creation: not null, MayHaveKeys: false },
            Redirect = destination.Stage is not { } stage ? null
                : (steps, cancellation) => stage.RedirectAsync(steps, database, cancellation),
        };
        _pipeline ??= target.NewPipeline();
        return new RowWriter(database, _pipeline, writer, new Refusals(database, isCopying: true));
    }
}
