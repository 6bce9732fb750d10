using System.Diagnostics;

namespace Millrace.Commands.Background;

/// <summary>Waits for a server without a limit, because a recovery or a last backup takes as long as its data needs.
/// </summary>
internal static class BackgroundWait
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20), NoticeDelay = TimeSpan.FromSeconds(15);

    /// <param name="activity">What the server does meanwhile, such as "starting".</param>
    public static async Task UntilAsync(Func<bool> isDone, string activity, BackgroundFiles files)
    {
        var (waited, isNoticed) = (Stopwatch.StartNew(), false);
        while (!isDone())
        {
            if (!isNoticed && waited.Elapsed > NoticeDelay)
            {
                isNoticed = true;
                Console.Error.WriteLine(
                    $"The server is still {activity}; its log is {files.Log}. Ctrl-C ends only this wait.");
            }

            await Task.Delay(Interval);
        }
    }
}
