using System.Text;

namespace Millrace.Core.Log;

/// <summary>Reads and writes small files as a whole, optionally with atomic replacement.</summary>
internal static class DiskFiles
{
    /// <summary>The suffix of a file that is written to replace another.</summary>
    public const string Temporary = ".tmp";

    public static byte[] ReadAll(IDisk disk, string path)
    {
        using IDiskFile file = disk.Open(path);
        byte[] content = new byte[file.Length];
        int length = file.Read(0, content);
        return length == content.Length ? content : content[..length];
    }

    public static string[] ReadLines(IDisk disk, string path) =>
        Encoding.UTF8.GetString(ReadAll(disk, path)).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>
    /// Overwrites a file, neither atomically nor durably, and returns it open so that the caller can flush it.
    /// </summary>
    public static IDiskFile Replace(IDisk disk, string path, ReadOnlySpan<byte> content)
    {
        IDiskFile file = disk.Open(path);
        try
        {
            file.Truncate(0);
            file.Write(0, content);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Replaces the file atomically and durably.</summary>
    public static void WriteAtomically(IDisk disk, string path, ReadOnlySpan<byte> content)
    {
        string temporary = path + Temporary;
        using (IDiskFile file = Replace(disk, temporary, content))
            file.Flush();
        disk.Rename(temporary, path);
        int slash = path.LastIndexOf('/');
        disk.FlushDirectory(slash < 0 ? "" : path[..slash]);
    }

    public static void WriteAtomically(IDisk disk, string path, string content) =>
        WriteAtomically(disk, path, Encoding.UTF8.GetBytes(content));
}
