namespace Millrace.Base.Io;

/// <summary>Paths in settings, which on Windows begin with a drive and may have backslashes.</summary>
public static class LocalPaths
{
    /// <summary>Converts what follows file:// in a URL. On Windows, /C:/data is C:/data.</summary>
    public static string OfUrl(string path) =>
        OperatingSystem.IsWindows() && path is ['/', _, ':', ..] ? path[1..] : path;

    /// <summary>Whether a path is a directory or below it. Both are absolute, and have no links or dots.</summary>
    public static bool IsWithin(string path, string directory)
    {
        var separator = Path.DirectorySeparatorChar;
        return (path + separator).StartsWith(directory.TrimEnd(separator) + separator,
            OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal);
    }
}
