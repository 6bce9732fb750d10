using System.Globalization;
using System.Runtime.InteropServices;

namespace Millrace.Load.Nexmark;

/// <summary>Measures the CPU time and the memory of another process on Linux.</summary>
/// <param name="excluded">How the names of the threads begin whose time is not counted. They must not end.</param>
internal sealed partial class ProcessMeter(int pid, params string[] excluded)
{
    /// <summary>The thread in which .NET compiles hot methods again. It ends when it has nothing to do.</summary>
    public const string JitThread = ".NET Tiered JIT";

    /// <summary>A variable with which that thread stays.</summary>
    public const string KeepsJitThread = "DOTNET_TC_BackgroundWorkerTimeoutMs=7fffffff";

    /// <summary>User and system time, also of threads that have ended.</summary>
    public double CpuSeconds
    {
        get
        {
            // Linux derives the id of a process's scheduler clock from its pid in this way.
            Assert.Equal(0, ClockGetTime((~pid << 3) | 2, out var time));
            return time.Seconds
                + ((time.Nanoseconds - Directory.GetDirectories($"/proc/{pid}/task").Sum(ExcludedNanoseconds)) / 1e9);
        }
    }

    /// <summary>The highest resident memory since <see cref="ResetPeak"/>.</summary>
    public double PeakMegabytes => MegabytesOf("VmHWM:");

    public double Megabytes => MegabytesOf("VmRSS:");

    /// <summary>Needs a process with <see cref="KeepsJitThread"/>.</summary>
    public double CpuSecondsWithoutJit() => new ProcessMeter(pid, JitThread).CpuSeconds;

    public void ResetPeak() => File.WriteAllText($"/proc/{pid}/clear_refs", "5");

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, out TimeSpec time);

    private double MegabytesOf(string field) => long.Parse(
        File.ReadLines($"/proc/{pid}/status").First(line => line.StartsWith(field, StringComparison.Ordinal))
            .Split(' ', '\t')[^2], CultureInfo.InvariantCulture) * 1024 / 1e6;

    private long ExcludedNanoseconds(string thread)
    {
        try
        {
            var name = File.ReadAllText($"{thread}/comm");
            return Array.Exists(excluded, start => name.StartsWith(start, StringComparison.Ordinal))
                ? long.Parse(File.ReadAllText($"{thread}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture) : 0;
        }
        catch (IOException)
        {
            return 0; // The thread has ended.
        }
    }

    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
