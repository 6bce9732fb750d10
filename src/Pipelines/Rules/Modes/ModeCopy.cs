using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// The target's own copy, which fits all tables and loads the empty ones, and then the repairs of the tables that have
/// versions. The repairs write through the pipeline's session, so nothing runs beside them.
/// </summary>
internal sealed class ModeCopy(ITableCopy copy, ModeTables tables, List<VersionRepair> repairs, TargetContext context)
    : ITableCopy
{
    public bool RunsBesideWrites => false;

    public IEnumerable<string> Overwritten => copy.Overwritten.Where(table => !tables.HasVersions(table));

    public IEnumerable<string> Bounded => copy.Bounded;

    public async Task StageAsync(CancellationToken cancellation)
    {
        await copy.StageAsync(cancellation);
        foreach (var repair in repairs)
            await repair.RunAsync(cancellation);
    }

    public Task SwitchAsync(CancellationToken cancellation)
    {
        tables.Copying.Clear();
        return copy.SwitchAsync(cancellation);
    }

    public async Task FinishAsync(CancellationToken cancellation)
    {
        await copy.FinishAsync(cancellation);
        foreach (var repair in repairs)
            repair.Report(context);
    }

    public ValueTask DisposeAsync()
    {
        tables.Copying.Clear();
        return copy.DisposeAsync();
    }
}
