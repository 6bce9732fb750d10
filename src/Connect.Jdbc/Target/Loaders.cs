using System.Threading.Channels;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>The sessions of one copy. Each connects when it is first needed. Thread-safe.</summary>
internal sealed class Loaders(TargetSessions sessions, TargetWriter target, IEnumerable<Database> databases)
    : IAsyncDisposable
{
    private readonly List<Loader> _all = [.. databases.Select((it, number) => new Loader(it, number, target))];

    /// <summary>The lowest number comes first, so that a small copy needs few connections.</summary>
    private readonly Channel<Loader> _idle = Channel.CreateUnboundedPrioritized<Loader>(
        new() { Comparer = Comparer<Loader>.Create((one, other) => one.Number - other.Number) });

    public int Count => _all.Count;

    public long Commits => _all.Sum(loader => loader.Commits);

    public TargetContext Context => target.Context;

    public static Loaders Open(TargetSessions sessions, TargetWriter target, int jobs) =>
        new(sessions, target, Enumerable.Range(0, jobs).Select(_ => sessions.Add()));

    /// <summary>Loads in the pipeline's own session, whose transaction is held.</summary>
    public static Loaders InOwnSession(TargetSessions sessions, TargetWriter target) =>
        new(sessions, target, [target.Database]);

    /// <summary>Gives each session a fence, on condition that the pipeline's session still has its own.</summary>
    public async Task RegisterAsync(CancellationToken cancellation)
    {
        if (_all is [{ IsShared: true } own])
        {
            _idle.Writer.TryWrite(own);
            return;
        }
        await target.Database.BeginAsync(cancellation);
        await target.Store.RemoveAsync(PipelineStore.Copy, cancellation);
        foreach (var loader in _all)
        {
            await target.Store.AddAsync(PipelineStore.Copy, loader.Number, loader.Database.Owner, "", cancellation);
            _idle.Writer.TryWrite(loader);
        }
        await target.ConfirmAsync(cancellation);
    }

    /// <summary>Runs as many jobs at once as there are sessions. The first failure cancels the others.</summary>
    public Task ForEachAsync<T>(
        IEnumerable<T> items, Func<T, CancellationToken, Task> job, CancellationToken cancellation) =>
        Parallel.ForEachAsync(items,
            new ParallelOptions { MaxDegreeOfParallelism = Count, CancellationToken = cancellation },
            (item, token) => new ValueTask(job(item, token)));

    /// <summary>Waits for a session. One whose job has failed is not used again.</summary>
    public async Task UseAsync(Func<Loader, Task> job, CancellationToken cancellation)
    {
        var loader = await _idle.Reader.ReadAsync(cancellation);
        await loader.OpenAsync(cancellation);
        await job(loader);
        _idle.Writer.TryWrite(loader);
    }

    public ValueTask DisposeAsync() =>
        sessions.CloseAsync([.. _all.Where(loader => !loader.IsShared).Select(loader => loader.Database)]);
}
