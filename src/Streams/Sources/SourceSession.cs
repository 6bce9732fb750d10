using Millrace.Streams.Planning;
using Millrace.Streams.Queries;

namespace Millrace.Streams.Sources;

/// <summary>Passes a pipeline's calls to the thread of a run.</summary>
internal sealed class SourceSession(SourceRun run, SourceEpochs epochs) : ISourceSession
{
    public SourceCheckpoint? Durable => epochs.Durable;

    public IReadOnlyDictionary<string, CapturedTable> Tables => epochs.Tables.Definitions;

    public Task WriteAsync(IReadOnlyList<TableChange> changes, CancellationToken cancellation) =>
        CallAsync(changes, null, cancellation);

    public Task CommitAsync(
        IReadOnlyList<TableChange> changes, SourceCheckpoint checkpoint, CancellationToken cancellation) =>
        CallAsync(changes, checkpoint, cancellation);

    public IStagedTable Stage(CapturedTable table, Relation layout) =>
        new StagedTable(table, run.Store.Stage(layout.Columns, PlannedView.KeyOf(layout)));

    public void Dispose() => run.Post(it =>
    {
        if (it.IsOpen)
            throw new IOException("its pipeline has left a transaction unfinished");
    });

    private async Task CallAsync(
        IReadOnlyList<TableChange> changes, SourceCheckpoint? checkpoint, CancellationToken cancellation)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var ending =
            run.Ended.Register(() => done.TrySetException(new IOException("the source's store is restarting")));
        run.Post(it =>
        {
            try
            {
                it.Write(changes);
                if (checkpoint is not null)
                    it.Commit(checkpoint);
                done.TrySetResult();
            }
            catch (MissingRowException e)
            {
                done.TrySetException(e);
            }
        });
        await done.Task.WaitAsync(cancellation);
    }
}
