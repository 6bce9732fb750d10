using Millrace.Protocol;

namespace Millrace.Broker.Partitions;

/// <summary>
/// Opens the logs that were there at the start and that nobody has used since, one at a time: what is damaged is soon
/// told, and retention knows what is old. What the disk refuses is tried again: on a full one, only retention makes
/// room. On a loop that may wait for the disk.
/// </summary>
internal sealed class OpeningTask(TopicPartitions topics, ILoop loop, Action<Notice> log)
{
    /// <summary>Who waits for the start comes first.</summary>
    private const long DelayMs = 1000;

    private const long RetryMs = 5000;

    private readonly List<Partition> _refused = [];
    private Queue<Partition> _left = [];
    private int _opened;

    /// <summary>The logs are checked by being opened.</summary>
    public required bool AreToBeChecked { get; init; }

    /// <param name="then">When all are open.</param>
    public void Start(Action then) => loop.Schedule(loop.Steady + DelayMs, () =>
    {
        _left = new(topics.Topics.SelectMany(topic => topic.Partitions).Where(partition => !partition.IsNew));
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
                loop.Post(() => Run(then)); // whatever is wrong with one log
            }

            return;
        }

        if (AreToBeChecked && _opened > 0)
            log.Info($"After an unclean stop {_opened.As("opened")} {(_opened == 1 ? "log was" : "logs were")} "
                + $"checked.");
        then();
        OpenRefused();
    }

    private void OpenRefused()
    {
        _refused.RemoveAll(partition =>
            topics.Find(partition.Id.Topic)?.Id != partition.TopicId || partition.TryOpen());
        if (_refused.Count > 0)
            loop.Schedule(loop.Steady + RetryMs, OpenRefused);
    }
}
