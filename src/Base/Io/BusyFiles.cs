namespace Millrace.Base.Io;

/// <summary>
/// Windows refuses to replace a file that is open, and to rename or delete its directory. A read in progress or a virus
/// scanner holds a file only for a moment, so such an operation is retried there for about two seconds.
/// </summary>
public static class BusyFiles
{
    private const int MaxRetries = 16;
    private const int AccessDenied = unchecked((int)0x80070005);
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int DirectoryNotEmpty = unchecked((int)0x80070091);
    private const int DeletePending = unchecked((int)0x8007012F);

    private static readonly ExponentialBackoff Backoff = new(FirstMs: 1, MaxMs: 250);

    /// <summary>Whether an open with <see cref="FileShare.None"/> has failed because the file is held.</summary>
    public static bool IsLocked(IOException failure)
    {
        const int WouldBlockOfLinux = 11, WouldBlockOfMacOs = 35;
        return OperatingSystem.IsWindows()
            ? failure.HResult == SharingViolation
            : failure.HResult == (OperatingSystem.IsMacOS() ? WouldBlockOfMacOs : WouldBlockOfLinux);
    }

    /// <summary>Renames a file, and replaces any file at the destination.</summary>
    public static void Replace(string from, string to) => Retry(() => File.Move(from, to, overwrite: true));

    public static void Retry(Action operation) => Retry(() =>
    {
        operation();
        return true;
    });

    public static T Retry<T>(Func<T> operation)
    {
        for (var retry = 0; ; retry++)
        {
            try
            {
                return operation();
            }
            catch (Exception failure) when (retry < MaxRetries && IsBusy(failure))
            {
                Thread.Sleep(Backoff.Delay(retry));
            }
        }
    }

    private static bool IsBusy(Exception failure) => OperatingSystem.IsWindows()
        && failure.HResult is AccessDenied or SharingViolation or DirectoryNotEmpty or DeletePending;
}
