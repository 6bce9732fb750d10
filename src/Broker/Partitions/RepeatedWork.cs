using Millrace.Protocol;

namespace Millrace.Broker.Partitions;

/// <summary>
/// Does what is tried again and again, and tells of it once when the disk begins to refuse it, and once when that is
/// over. From any thread.
/// </summary>
internal sealed class RepeatedWork(Action<Notice> log)
{
    private readonly HashSet<string> _failing = [];

    /// <summary>False where the disk refuses it.</summary>
    /// <param name="what">What the line begins with, such as <c>orders-0</c>.</param>
    /// <param name="problem">How it goes on when the work fails, such as <c>can't be opened</c>.</param>
    /// <param name="success">How it goes on when the work is done after all, such as <c>is open</c>.</param>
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
