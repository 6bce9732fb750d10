using Millrace.Base;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Opens, one at a time, the logs that existed at startup and are still unused, so that corruption is reported early
/// and retention covers them. Failed opens are retried, because on a full disk only retention frees space. Runs on the
/// maintenance loop of its data directory.
/// </summary>
internal sealed class OpeningTask(LocalReplicas topics, LogDir directory, Action<Notice> log)
{
    /// <summary>The initial delay, which gives priority to the clients waiting for startup.</summary>
    private const long DelayMs = 1000;

    private const long RetryMs = 5000;

    private readonly List<Partition> _refused = [];
    private Queue<Partition> _left = [];
    private int _opened;

    private ILoop Loop => directory.Maintenance;

    /// <param name="then">Called after every log has been tried once.</param>
    public void Start(Action then) => Loop.Schedule(Loop.Steady + DelayMs, () =>
    {
        _left = new(topics.All.Where(partition => !partition.IsNew && partition.Directory == directory));
        Run(then);
    });

    private void Run(Action then)
    {
        if (_left.TryDequeue(out var next))
        {
            try
            {
                if (next.TryOpen())
                    _opened++;
                else
                    _refused.Add(next);
            }
            finally
            {
                Loop.Post(() => Run(then)); // Continue even if this log failed.
            }

            return;
        }

        if (!directory.WereLogsClosed && _opened > 0)
            log.Info($"After an unclean shutdown, {_opened.As("opened")} {(_opened == 1 ? "log was" : "logs were")} "
                + $"checked.");
        then();
        OpenRefused();
    }

    private void OpenRefused()
    {
        _refused.RemoveAll(partition =>
            topics.Find(partition.Id.Topic)?.Replica(partition.Id.Partition) != partition || partition.TryOpen());
        if (_refused.Count > 0 && !directory.IsOffline)
            Loop.Schedule(Loop.Steady + RetryMs, OpenRefused);
    }
}
