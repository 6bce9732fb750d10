using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Plans;

/// <summary>A target's copy, with the rules' steps after its own.</summary>
/// <param name="versioned">See <see cref="CopyOrder.Versioned"/>. Their rule gives them their changes.</param>
internal sealed class PlannedCopy(ITableCopy copy, List<CopySteps> rules, IReadOnlySet<string> versioned) : ITableCopy
{
    public bool RunsBesideWrites => !IsExclusive && copy.RunsBesideWrites;

    public bool IsDivisible => !IsExclusive && copy.IsDivisible;

    public bool RestartsLoads => copy.RestartsLoads;

    public IEnumerable<string> Overwritten => copy.Overwritten.Except(versioned);

    public bool StopsAtExpiry => copy.StopsAtExpiry;

    public bool IsPartial => copy.IsPartial;

    public bool DefersIndexes => copy.DefersIndexes;

    public Func<CancellationToken, Task<bool>>? FillStep => copy.FillStep;

    private bool IsExclusive => rules.Exists(rule => rule.IsExclusive);

    public Watermark? WatermarkOf(string table) => copy.WatermarkOf(table);

    public Task ConfirmAsync(CancellationToken cancellation) => copy.ConfirmAsync(cancellation);

    public Task IndexAsync(CancellationToken cancellation) => copy.IndexAsync(cancellation);

    public async Task StageAsync(CancellationToken cancellation)
    {
        await copy.StageAsync(cancellation);
        foreach (var rule in rules)
            await rule.Staged(cancellation);
    }

    public async Task SwitchAsync(CancellationToken cancellation)
    {
        await copy.SwitchAsync(cancellation);
        rules.ForEach(rule => rule.Switched());
    }

    public async Task FinishAsync(CancellationToken cancellation)
    {
        await copy.FinishAsync(cancellation);
        rules.ForEach(rule => rule.Finished());
    }

    public ValueTask DisposeAsync()
    {
        rules.ForEach(rule => rule.Ended());
        return copy.DisposeAsync();
    }
}
