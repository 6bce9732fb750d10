using Millrace.Base.Io;
using Millrace.Broker.Io.Linux;
using Millrace.Core.Log;

namespace Millrace.Broker.Io.Disk;

/// <summary>Gives the failures of .NET's file calls the types that a disk's users expect.</summary>
internal static class FileFailures
{
    private const int NotFound = 2;
    private const int TooManyFilesInSystem = 23;
    private const int TooManyFiles = 24;
    private const int NoSpace = 28;
    private const int HandleDiskFullOfWindows = unchecked((int)0x80070027);
    private const int DiskFullOfWindows = unchecked((int)0x80070070);

    private static int QuotaExceeded => OperatingSystem.IsMacOS() ? 69 : 122;

    /// <summary>Runs an operation on names, and retries it while <see cref="BusyFiles"/> are in its way.</summary>
    public static void Guard(Action operation)
    {
        try
        {
            BusyFiles.Retry(operation);
        }
        catch (Exception failure) when (IsOfFile(failure))
        {
            throw Translated(failure);
        }
    }

    public static bool IsOfFile(Exception failure) => failure is IOException or UnauthorizedAccessException;

    public static IOException Translated(Exception failure) => failure switch
    {
        _ when IsDiskFull(failure.HResult) => new DiskFullException(failure.Message, failure),
        { HResult: TooManyFiles or TooManyFilesInSystem } => new TooManyOpenFilesException(failure.Message),
        { HResult: NotFound } => new FileNotFoundException(failure.Message, failure),
        _ => failure as IOException ?? new IOException(failure.Message, failure),
    };

    private static bool IsDiskFull(int error) =>
        error is NoSpace or HandleDiskFullOfWindows or DiskFullOfWindows || error == QuotaExceeded;
}
