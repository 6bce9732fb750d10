using Millrace.Connect.Runtime;

namespace Millrace.Pipelines.Hosting;

/// <summary>The task of a stream whose capture writes the topics. It only shows that the stream is not paused.
/// </summary>
internal sealed class StreamTask : IConnectorTask
{
    public TaskReport Report { get; } = new(0, "RUNNING");

    public async Task RunAsync(Func<CancellationToken, Task> confirm, CancellationToken cancellation) =>
        await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
