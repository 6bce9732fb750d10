using Millrace.Base;

namespace Millrace.Broker.Partitions;

/// <summary>
/// Runs work that is retried repeatedly. Logs once when it starts to fail with a disk error and once when it succeeds
/// again. Thread-safe.
/// </summary>
internal sealed class RepeatedWork(Action<Notice> log)
{
    private readonly HashSet<string> _failing = [];

    /// <summary>Runs the work. Returns false on a disk error.</summary>
    /// <param name="what">The subject of the log line, such as <c>orders-0</c>.</param>
    /// <param name="problem">The text after the subject on failure, such as <c>can't be opened</c>.</param>
    /// <param name="success">The text after the subject on recovery, such as <c>is open</c>.</param>
    public bool Try(Action work, string what, string problem, string success)
    {
        try
        {
            work();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            bool isNew;
            lock (_failing)
                isNew = _failing.Add(what);
            if (isNew)
                log($"{what.As("what")} {problem.As("problem")}: {failure.Message.As("failure_message")}");
            return false;
        }

        bool isOver;
        lock (_failing)
            isOver = _failing.Remove(what);
        if (isOver)
            log.Info($"{what.As("what")} {success.As("success")}.");
        return true;
    }
}
