using System.Runtime.InteropServices;

namespace Millrace.Broker.Etcd.Members;

/// <summary>
/// Tells a member's folder from a copy of it, by its time of birth. A copy may be from an earlier time or of another
/// node. Its member has then forgotten votes and entries, and could elect a leader that lacks committed ones.
/// </summary>
internal static partial class FolderOrigin
{
    private const string FileName = "origin";
    private const int WorkingDirectory = -100;
    private const uint BirthTime = 0x800;

    // The layout of struct statx, in 8-byte words.
    private const int Words = 32;
    private const int BirthSeconds = 10;
    private const int BirthNanoseconds = 11;

    /// <summary>False if the folder has no record yet, or its file system has no times of birth.</summary>
    public static bool IsCopy(string folder) =>
        Stored(folder) is { Length: > 0 } stored && Birth(folder) is { Length: > 0 } actual && stored != actual;

    /// <summary>The file to write so that the folder counts as the original; null if it already does.</summary>
    public static (string Name, string Text)? Record(string folder) =>
        Birth(folder) is var actual && actual != Stored(folder) ? (FileName, actual) : null;

    private static string Stored(string folder) =>
        Path.Combine(folder, FileName) is var file && File.Exists(file) ? File.ReadAllText(file) : "";

    private static string Birth(string folder)
    {
        var fields = new long[Words];
        var isKnown = Statx(WorkingDirectory, folder, 0, BirthTime, fields) == 0 && (fields[0] & BirthTime) != 0;
        return isKnown ? $"{fields[BirthSeconds]}.{(uint)fields[BirthNanoseconds]}" : "";
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(int directory, string path, int flags, uint mask, [Out] long[] fields);
}
