using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules;

/// <summary>A store's copy, with a rule's own steps after its load and its switch.</summary>
internal sealed class WatchedCopy(ITableCopy copy) : ITableCopy
{
    public Func<CancellationToken, Task> Staged { get; init; } = _ => Task.CompletedTask;

    public Action Switched { get; init; } = () => { };

    /// <summary>Whether all other tables must wait, so that none passes the view before the switch.</summary>
    public bool IsExclusive { get; init; }

    public bool RunsBesideWrites => !IsExclusive && copy.RunsBesideWrites;

    public bool IsDivisible => !IsExclusive && copy.IsDivisible;

    public bool RestartsLoads => copy.RestartsLoads;

    public IEnumerable<string> Overwritten => copy.Overwritten;

    public IEnumerable<string> Bounded => copy.Bounded;

    public bool StopsAtExpiry => copy.StopsAtExpiry;

    public bool IsPartial => copy.IsPartial;

    public Watermark? WatermarkOf(string table) => copy.WatermarkOf(table);

    public Task ConfirmAsync(CancellationToken cancellation) => copy.ConfirmAsync(cancellation);

    public async Task StageAsync(CancellationToken cancellation)
    {
        await copy.StageAsync(cancellation);
        await Staged(cancellation);
    }

    public async Task SwitchAsync(CancellationToken cancellation)
    {
        await copy.SwitchAsync(cancellation);
        Switched();
    }

    public Task FinishAsync(CancellationToken cancellation) => copy.FinishAsync(cancellation);

    public ValueTask DisposeAsync() => copy.DisposeAsync();
}
