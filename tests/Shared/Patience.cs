namespace Millrace.Shared;

/// <summary>Says when a wait counts as hung.</summary>
internal static class Patience
{
    /// <summary>It is longer in areas, where explicit tests with Spark or Flink share the cores.</summary>
    public static readonly TimeSpan Limit =
        TimeSpan.FromMinutes(Environment.GetEnvironmentVariable("MILLRACE_EXPLICIT") is null ? 2 : 6);
}
