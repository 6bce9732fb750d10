using Millrace.Protocol.Wire;

namespace Millrace.Broker.Io.Disk;

/// <summary>
/// The file that lists a node's data directories as lines of "ID PATH", that of the metadata first. Each directory has
/// a copy, so an empty one is known to be an unmounted disk and not a new one. Lines of "removed ID" follow for the
/// directories that were given up. A node that has only ever had one directory has no such file, and Kafka ignores it.
/// </summary>
internal static class DirectoryList
{
    public const string FileName = "log-dirs.list";

    private const string RemovedMark = "removed";

    /// <summary>Returns null if the directory has no readable list.</summary>
    public static List<(Uuid Id, string Path)>? Read(string directory)
    {
        List<(Uuid, string)> entries = [];
        foreach (var line in Lines(directory))
        {
            if (line.Split(' ', 2) is [var text, var path] && Uuid.TryParse(text, out var id))
                entries.Add((id, path));
        }

        return entries.Count > 0 ? entries : null;
    }

    /// <summary>The ids that log.dirs.removed has ever named, as far as the directory knows.</summary>
    public static IEnumerable<Uuid> ReadRemoved(string directory)
    {
        foreach (var line in Lines(directory))
        {
            if (line.Split(' ') is [RemovedMark, var text] && Uuid.TryParse(text, out var id))
                yield return id;
        }
    }

    /// <summary>Stores the list if it has changed. A node must start on a full or failing disk too.</summary>
    public static void Write(DataDirectory directory, List<(Uuid Id, string Path)> entries, List<Uuid> removed)
    {
        string[] lines =
            [.. entries.Select(it => $"{it.Id} {it.Path}"), .. removed.Select(it => $"{RemovedMark} {it}")];
        try
        {
            if (!Lines(directory.Path).SequenceEqual(lines))
                directory.WriteFile(FileName, string.Concat(lines.Select(line => $"{line}\n")));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The other directories have copies, and the next start tries again.
        }
    }

    private static string[] Lines(string directory)
    {
        try
        {
            return File.ReadAllLines(Path.Combine(directory, FileName));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
