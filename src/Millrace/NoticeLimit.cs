using System.Runtime.InteropServices;
using Millrace.Protocol;

namespace Millrace;

/// <summary>
/// Passes at most a few notices of a kind on each second, so that a client that sends garbage in a loop can't fill a
/// disk with log, nor hide what else is told. What is left out is counted and told.
/// </summary>
internal sealed class NoticeLimit(Action<Notice> log, TimeProvider clock)
{
    private const int MostOfAKind = 20;
    private const int MostKinds = 100;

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
                before = [.. _counts.Where(kind => kind.Value > MostOfAKind)];
                _counts.Clear();
                _second = clock.GetTimestamp();
            }

            var own = _counts.Count < MostKinds ? notice.Kind : "";
            isLeftOut = ++CollectionsMarshal.GetValueRefOrAddDefault(_counts, own, out _) > MostOfAKind;
        }

        foreach (var (kind, count) in before)
            log($"{count - MostOfAKind} more lines were left out that say: {kind.As("kind")}");
        if (!isLeftOut)
            log(notice);
    }
}
