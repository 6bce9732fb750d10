namespace Millrace.Broker.Io.Linux;

/// <content>What tells a file from a copy of it.</content>
internal static partial class Native
{
    private const uint InodeAndBirthTime = 0x900;

    /// <summary>A file's time of birth and, on Linux, its inode number; empty if unknown.</summary>
    public static unsafe string IdentityOf(string path)
    {
        if (!OperatingSystem.IsLinux())
            return File.Exists(path) ? $"{File.GetCreationTimeUtc(path).Ticks:x}" : "";
        var fields = stackalloc long[32]; // struct statx, with the inode at byte 32 and the time of birth at byte 80
        return StatxCall(WorkingDirectory, path, 0, InodeAndBirthTime, fields) == 0
            ? $"{fields[4]:x}-{fields[10]:x}-{(uint)fields[11]:x}"
            : "";
    }
}
