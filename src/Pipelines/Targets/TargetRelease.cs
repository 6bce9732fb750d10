namespace Millrace.Pipelines.Targets;

/// <summary>How a deleted pipeline leaves its target.</summary>
/// <param name="Refusals">A sentence for each object that could not be turned on.</param>
/// <param name="Withheld">Lists what only a cutover would have given the target; null if nothing.</param>
internal sealed record TargetRelease(IReadOnlyList<string> Refusals, string? Withheld)
{
    public static TargetRelease Complete { get; } = new([], null);

    /// <summary>Whether something in <see cref="Withheld"/> exists but is off, which is easy to overlook.</summary>
    public bool StaysPassive { get; init; }
}
