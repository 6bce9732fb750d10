using System.Runtime.InteropServices;

namespace Millrace.Broker.Io.Linux;

/// <summary>
/// A thread's scheduler time slice. A thread with a shorter slice is scheduled sooner when it wakes on a busy
/// processor, which suits threads that serve a request for a few microseconds and wait again.
/// Linux 6.12 and later honour it (EEVDF, <c>sched_attr.sched_runtime</c>); it needs no privilege.
/// </summary>
internal static partial class TimeSlice
{
    private const ulong ShortestNanoseconds = 100_000;
    private const ulong LongNanoseconds = 10_000_000; // The kernel's default is at most 3 ms.

    private static readonly (nint Set, nint Get) Calls = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => (314, 315),
        Architecture.Arm64 => (274, 275),
        _ => default,
    };

    /// <summary>Requests the shortest slice for this thread. Has no effect if the kernel is older or refuses.</summary>
    public static void RequestShort() => Request(ShortestNanoseconds);

    /// <summary>
    /// Lets threads with the default slice preempt this one when they wake. It keeps its share of a busy processor.
    /// </summary>
    public static void RequestLong() => Request(LongNanoseconds);

    private static void Request(ulong nanoseconds)
    {
        if (!OperatingSystem.IsLinux() || Calls.Set == 0)
            return;
        var attributes = new Attributes { Size = (uint)Marshal.SizeOf<Attributes>() };
        if (Get(Calls.Get, 0, ref attributes, (nint)attributes.Size, 0) != 0)
            return;
        attributes.Runtime = nanoseconds;
        _ = Set(Calls.Set, 0, in attributes, 0);
    }

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint Get(nint call, nint thread, ref Attributes attributes, nint size, nint flags);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint Set(nint call, nint thread, in Attributes attributes, nint flags);

    /// <summary>The kernel's <c>struct sched_attr</c>, version 0.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Attributes
    {
        public uint Size;
        public uint Policy;
        public ulong Flags;
        public int Nice;
        public uint Priority;
        public ulong Runtime;
        public ulong Deadline;
        public ulong Period;
    }
}
