namespace Millrace.Connect.Runtime.Cluster;

/// <summary>
/// Tells the other nodes that this one is alive and what it runs: once a second while there is work to share, and
/// sooner when something starts, stops or fails.
/// </summary>
/// <param name="fill">Adds what this node runs to a message.</param>
/// <param name="isNeeded">Whether the cluster has work to share.</param>
internal sealed class Announcer(
    WorkerChannel channel, TimeProvider time, Func<WorkerMessage, WorkerMessage> fill, Func<bool> isNeeded)
{
    public static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);

    /// <summary>An older message must not be appended after a newer one.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    private long _beatAt;
    private string _written = "";

    private WorkerMessage Empty => channel.Message(WorkerMessageKind.Tasks, "");

    public async Task RunAsync(CancellationToken cancellation)
    {
        for (; ; await Task.Delay(Poll, time, cancellation))
        {
            var isDue = isNeeded() && time.GetElapsedTime(_beatAt) >= Heartbeat;
            if (isDue)
                _beatAt = time.GetTimestamp();
            if (isDue || Summary(fill(Empty)) != _written)
                await WriteAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Announces now, and returns once this node has read all that was written before.</summary>
    /// <exception cref="IOException">The topic is unavailable.</exception>
    public async Task WriteAsync(CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            var message = fill(Empty);
            await channel.WriteAsync(message, cancellation);
            _written = Summary(message);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Lets the others take this node's work at once. Call after all of it has stopped.</summary>
    public Task LeaveAsync(CancellationToken cancellation) =>
        channel.Placement.Beats > 0 ? channel.WriteAsync(Empty, cancellation) : Task.CompletedTask;

    private static string Summary(WorkerMessage message) => string.Concat(
        message.Tasks!.Values.SelectMany(all => all, (_, task) => $"{task.Run}{task.State}")
            .Concat(message.Sources!.Select(source => $"{source.Run}{source.State}")).Order(StringComparer.Ordinal));
}
