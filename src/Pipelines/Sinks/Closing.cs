namespace Millrace.Pipelines.Sinks;

/// <summary>Closes a driver's connection, which may fail or wait for a frozen server.</summary>
internal static class Closing
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>What takes longer than a moment continues in the background, until the driver's timeout.</summary>
    public static Task WithoutWaitAsync(Func<Task> close) => WaitBrieflyAsync(Task.Run(close));

    /// <inheritdoc cref="WithoutWaitAsync(Func{Task})"/>
    public static Task WithoutWaitAsync(Action close) => WaitBrieflyAsync(Task.Run(close));

    private static async Task WaitBrieflyAsync(Task closing) =>
        await closing.WaitAsync(Grace).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
