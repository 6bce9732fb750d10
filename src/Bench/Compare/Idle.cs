using System.Globalization;

namespace Millrace.Bench.Compare;

/// <summary>Measures the shares of the machine's CPU time that are idle or taken by the hypervisor.</summary>
internal static class Idle
{
    private const int IdleAt = 3;
    private const int StealAt = 7;
    private const string Statistics = "/proc/stat";
    private const int MaxLooks = 16;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(250);

    /// <summary>Waits a few seconds at most for the given idle share, and returns the last one measured.</summary>
    public static double? Await(double wanted)
    {
        var share = Share();
        for (var looks = 1; share < wanted && looks < MaxLooks; looks++)
            share = Share();
        return share;
    }

    /// <summary>Runs the work, and returns the share of the CPU time that the hypervisor withheld meanwhile.</summary>
    public static double? StealDuring(Action work) => During(work, StealAt);

    /// <summary>The idle share, from 0 to 1, over a quarter of a second; null without /proc/stat.</summary>
    private static double? Share() => During(() => Thread.Sleep(Look), IdleAt);

    private static double? During(Action work, int field)
    {
        var before = File.Exists(Statistics) ? File.ReadLines(Statistics).First() : null;
        work();
        return before is null ? null : Between(before, File.ReadLines(Statistics).First(), field);
    }

    /// <summary>A field's share between two readings of /proc/stat's first line; null if no time has passed.</summary>
    public static double? Between(string before, string after, int field = IdleAt)
    {
        var passed = Ticks(before).Zip(Ticks(after), (from, to) => to - from).ToList();
        var all = passed.Sum();
        return all == 0 ? null : (double)passed[field] / all;
    }

    /// <summary>user nice system idle iowait irq softirq steal; guests are in user.</summary>
    private static IEnumerable<long> Ticks(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .Skip(1).Take(8).Select(text => long.Parse(text, CultureInfo.InvariantCulture));
}
