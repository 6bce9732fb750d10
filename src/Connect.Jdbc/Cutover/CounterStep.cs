using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Jdbc.Cutover;

/// <summary>The values of sequences and AUTO_INCREMENT, which no log carries.</summary>
internal sealed class CounterStep(Database database, CutoverContext context) : ICutoverStep
{
    /// <summary>A column that the target does not count is a difference of its table.</summary>
    public Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<Difference>>([]);

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        if (await new Counters(database, context.View).AdvanceAsync(context.Tables, cancellation) is { } count)
            context.Report($"sequences advanced: {count}");
    }
}
