using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>A relational database as a pipeline's target. Each call passes <see cref="TargetSessions"/>.</summary>
internal sealed class JdbcTarget(TargetSessions sessions, TargetWriter target) : ITarget
{
    private readonly TargetObjects _objects = new(target);
    private readonly Rehearsal _rehearsal = new(target.Database);

    public JournalPosition? Durable => target.Durable;

    public bool RefusesPartialRows => true;

    public bool ComparesRows => true;

    public bool RollsBack => true;

    /// <param name="create">Returns a session that is not open yet.</param>
    public static async Task<ITarget?> OpenAsync(
        Func<Database> create, ISink sink, TargetContext context, CancellationToken cancellation)
    {
        var sessions = new TargetSessions(create);
        var database = sessions.Add();
        try
        {
            await sessions.RunAsync(database.OpenAsync, cancellation);
            return new JdbcTarget(sessions, new TargetWriter(sessions, database, sink, context));
        }
        catch
        {
            await sessions.CloseAsync([database]);
            throw;
        }
    }

    public Task<Checkpoint?> ClaimAsync(CancellationToken cancellation) =>
        sessions.GetAsync(target.ClaimAsync, cancellation);

    public Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        ApplyAsync(token => _objects.WriteAsync(changes, target.WriteAsync(changes, token), token), cancellation);

    public Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation) =>
        ApplyAsync(async token =>
        {
            if (_rehearsal.IsOpen)
            {
                await _objects.WriteAsync(changes, target.WriteAsync(changes, token), token);

                // A new table may still await its copy, which other sessions write.
                await _rehearsal.SaveAsync(addsTables: state is null && !_objects.IsCopying, token);
                changes = [];
            }
            await _objects.WriteAsync(changes, target.CommitAsync(changes, position, state, token), token);
            await _objects.AfterCommitAsync(position, token);
        }, cancellation);

    public Task<bool> MayWriteWhileActiveAsync(CancellationToken cancellation) =>
        sessions.GetAsync(_rehearsal.TryBeginAsync, cancellation);

    public bool NeedsRows(Migration migration) => target.NeedsRows(migration);

    public Task<IReadOnlyList<IReadOnlyList<string>>> LinkedAsync(
        IReadOnlyList<JournalTable> tables, IReadOnlyList<TableRule> former, CancellationToken cancellation) =>
        sessions.GetAsync(token => target.LinkedAsync(tables, former, token), cancellation);

    public Task<IReadOnlyList<string>> LostAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation) =>
        sessions.GetAsync(token => target.LostAsync(tables, token), cancellation);

    public Task<List<string>> RecastAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation) =>
        sessions.GetAsync(token => new CastColumns(target.Database).RecastAsync(tables, token), cancellation);

    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        var copy = new JdbcCopy(sessions, target, _objects, order);
        await sessions.RunAsync(copy.PrepareAsync, cancellation);
        return copy;
    }

    public async Task<string?> ActivityAsync(CancellationToken cancellation)
    {
        var watched = sessions.All;
        var observer = sessions.Add();
        try
        {
            await sessions.RunAsync(observer.OpenAsync, cancellation);
            return await sessions.GetAsync(token => ServerActivity.OfAsync(watched, observer, token), cancellation);
        }
        finally
        {
            await sessions.CloseAsync([observer]);
        }
    }

    public ValueTask DisposeAsync()
    {
        _objects.Dispose();
        return sessions.CloseAsync(sessions.All);
    }

    /// <summary>The source's log does not mark a change of a type, so a row can precede that migration.</summary>
    private async Task ApplyAsync(Func<CancellationToken, Task> write, CancellationToken cancellation)
    {
        try
        {
            target.Folding.MayRepeatChanges = _objects.IsCopying;
            await sessions.RunAsync(write, cancellation);
        }
        catch (TableRefusedException refused) when (PostgresDatabase.IsAboutType(refused))
        {
            throw new TableRefusedException(refused.Table, refused.Message, refused)
            {
                IsOfMigration = true,
                CopyReason = "a type in the target has refused a value",
            };
        }
    }
}
