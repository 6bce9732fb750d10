using System.Globalization;

namespace Millrace.Simulation;

/// <summary>The seeds of each drill: a few, or as many as MILLRACE_SEEDS says.</summary>
public sealed class DrillSeeds() : TheoryData<int>(Enumerable.Range(1, Wanted))
{
    private static int Wanted => Environment.GetEnvironmentVariable("MILLRACE_SEEDS") is { Length: > 0 } given
        ? int.Parse(given, CultureInfo.InvariantCulture)
        : 3;
}
