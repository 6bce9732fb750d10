namespace Millrace.Integration.Chaos;

/// <summary>Moves the wall clock of a process with libfaketime.</summary>
internal static class FakeClock
{
    /// <summary>Returns the library's path, and skips the test without it.</summary>
    public static string Require()
    {
        var library = Directory.GetDirectories("/usr/lib", "*-linux-gnu")
            .Select(folder => Path.Combine(folder, "faketime", "libfaketimeMT.so.1")).FirstOrDefault(File.Exists);
        Assert.SkipWhen(library is null, "clock jumps need Debian's libfaketime");
        return library;
    }

    /// <summary>The start of a command line. The variables that set the time follow, and then the program.</summary>
    public static string[] Launcher(string library) =>
        ["env", $"LD_PRELOAD={library}", "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0"];

    /// <summary>libfaketime removes its shared memory only at a normal exit.</summary>
    public static void CleanUpAfter(int process)
    {
        File.Delete($"/dev/shm/faketime_shm_{process}");
        File.Delete($"/dev/shm/sem.faketime_sem_{process}");
    }
}
