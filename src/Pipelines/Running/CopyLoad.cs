using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>Runs the long steps of one copy, beside the other tables' changes if those continue. Single use.</summary>
internal sealed class CopyLoad(TargetCursor cursor, ITableCopy copy)
{
    private readonly long _revision = cursor.State.Revision;

    /// <inheritdoc cref="CopySwitch.OthersFollow"/>
    public bool OthersFollow { get; init; }

    /// <summary>Whether the other tables have met something that the copy lacks.</summary>
    public bool IsThwarted => cursor.State.Revision != _revision;

    public Task StageAsync(CancellationToken cancellation) => RunAsync(async token =>
    {
        await copy.StageAsync(token);
        if (copy.IsPartial || !copy.DefersIndexes)
            cursor.Progress.EndStaging();
    }, cancellation);

    public Task IndexAsync(CancellationToken cancellation) => RunAsync(async token =>
    {
        await copy.IndexAsync(token);
        cursor.Progress.EndStaging();
    }, cancellation);

    /// <summary>Alternates a fill's steps with the journal. The tables stay due, so a further round follows.</summary>
    public async Task FillAsync(Func<CancellationToken, Task<bool>> step, CancellationToken cancellation)
    {
        do
        {
            var end = await cursor.Parts.Journal.EndAsync(cancellation) ?? cursor.Position;
            await new Follower(cursor) { EndsAt = at => at.Offset >= end.Offset }.RunAsync(cancellation);
            if (cursor.TakeRepairs())
                await cursor.CommitAsync([], cancellation);
            cursor.Progress.Await("the target to fill its old rows");
        }
        while (!IsThwarted && await step(cancellation));
    }

    private Task RunAsync(Func<CancellationToken, Task> step, CancellationToken cancellation) =>
        OthersFollow ? RunBesideAsync(step, cancellation) : step(cancellation);

    /// <summary>Ends early if the copy <see cref="IsThwarted"/>.</summary>
    private async Task RunBesideAsync(Func<CancellationToken, Task> step, CancellationToken cancellation)
    {
        using var thwarted = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var staging = step(thwarted.Token);
        try
        {
            await new Follower(cursor) { EndsAt = _ => staging.IsCompleted, EndsIn = it => it.Revision != _revision }
                .RunAsync(cancellation);
            if (!IsThwarted)
                await staging;
        }
        finally
        {
            await thwarted.CancelAsync();
            await staging.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
