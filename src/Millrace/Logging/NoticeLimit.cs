using System.Runtime.InteropServices;
using Millrace.Base;

namespace Millrace.Logging;

/// <summary>
/// Limits the notices of each kind per second, so that a client that sends garbage in a loop cannot fill the disk with
/// log lines or drown out other messages. The number of suppressed notices is logged.
/// </summary>
internal sealed class NoticeLimit(Action<Notice> log, TimeProvider clock)
{
    private const int MaxPerKind = 20;
    private const int MaxKinds = 100;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, int> _counts = [];
    private long _second = clock.GetTimestamp();

    public void Pass(Notice notice)
    {
        if (notice.IsAudit)
        {
            log(notice);
            return;
        }

        bool isLeftOut;
        KeyValuePair<string, int>[] before = [];
        lock (_lock)
        {
            if (clock.GetElapsedTime(_second) >= TimeSpan.FromSeconds(1))
            {
                before = [.. _counts.Where(kind => kind.Value > MaxPerKind)];
                _counts.Clear();
                _second = clock.GetTimestamp();
            }

            var own = _counts.Count < MaxKinds ? KindOf(notice) : "";
            isLeftOut = ++CollectionsMarshal.GetValueRefOrAddDefault(_counts, own, out _) > MaxPerKind;
        }

        foreach (var (kind, count) in before)
            log($"Suppressed {count - MaxPerKind} more lines like: {kind.As("kind")}");
        if (!isLeftOut)
            log(notice);
    }

    /// <summary>All findings have one text, which begins with their name, so each name is a kind of its own.</summary>
    private static string KindOf(Notice notice) => notice.Kind.StartsWith("{}", StringComparison.Ordinal)
        && notice.Values.FirstOrDefault(value => value.Key == "finding").Value is { } name
            ? $"{name}{notice.Kind[2..]}" : notice.Kind;
}
