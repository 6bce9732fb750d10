using System.Globalization;

namespace Millrace.Core.Log.Segments;

/// <summary>
/// The file suffixes used while the cleaner replaces several segments with one: .cleaned until all files are on stable
/// storage, then .swap, then none. The .log file is renamed last, so that a .log.swap always has its indexes and
/// recovery can complete the swap.
/// </summary>
internal static class SwapFiles
{
    public const string Cleaned = ".cleaned";
    public const string Swap = ".swap";
    public const string Deleted = ".deleted";

    private static readonly string[] Suffixes = [".index", ".timeindex", ".txnindex", ".log"];

    /// <summary>Changes the extra suffix of a segment's files.</summary>
    public static void Rename(IDisk disk, string path, string from, string to)
    {
        // Renaming any one file back to .cleaned cancels the swap.
        foreach (string suffix in to == Cleaned ? Suffixes.Reverse() : Suffixes)
        {
            if (disk.Exists(path + suffix + from))
                disk.Rename(path + suffix + from, path + suffix + to);
        }
    }

    /// <summary>Deletes the files of a segment that have the given extra suffix.</summary>
    public static void Delete(IDisk disk, string path, string extraSuffix)
    {
        foreach (string suffix in Suffixes.Append(".snapshot"))
        {
            if (disk.Exists(path + suffix + extraSuffix))
                disk.Delete(path + suffix + extraSuffix);
        }
    }

    /// <summary>
    /// Before a log is opened, deletes unfinished cleaner output and completes interrupted swaps. Safe to interrupt and
    /// repeat.
    /// </summary>
    public static void Finish(IDisk disk, string directory)
    {
        string[] names = [.. disk.List(directory).Where(name => BaseOf(name) >= 0)];
        string[] cleaned = [.. names.Where(name => Has(name, Cleaned))];
        string[] swaps = [.. names.Where(name => Has(name, Swap))];
        long unfinished = cleaned.Select(BaseOf).Aggregate(long.MaxValue, Math.Min);
        foreach (string name in swaps.Where(name => BaseOf(name) >= unfinished).Concat(cleaned))
            disk.Delete($"{directory}/{name}");
        swaps = [.. swaps.Where(name => BaseOf(name) < unfinished).OrderBy(IsLog)];
        if (swaps.Length == 0)
            return;
        foreach (string swap in swaps.Where(IsLog))
            DeleteReplaced(disk, directory, [.. names.Where(name => !Has(name, Swap))], swap);
        disk.FlushDirectory(directory);
        foreach (string swap in swaps)
            disk.Rename($"{directory}/{swap}", $"{directory}/{swap[..^Swap.Length]}");
        disk.FlushDirectory(directory);
    }

    /// <summary>
    /// Deletes the segments that a swap replaces. At the swap's base offset the indexes belong to the replaced segment
    /// only while its .log exists, so that file is deleted last. The producer snapshot at that offset is kept.
    /// </summary>
    private static void DeleteReplaced(IDisk disk, string directory, string[] names, string swap)
    {
        long first = BaseOf(swap);
        long next = first;
        using (IDiskFile file = disk.Open($"{directory}/{swap}"))
        {
            var scanner = new BatchScanner(file, 0, file.Length, stackalloc byte[BatchScanner.WindowSize]);
            while (scanner.MoveNext())
                next = scanner.Header.LastOffset + 1;
        }

        bool isReplacedThere = names.Contains(swap[..^Swap.Length]);
        foreach (string name in names.OrderBy(IsLog))
        {
            long at = BaseOf(name);
            if ((at > first && at < next)
                || (at == first && isReplacedThere && !name.Contains(".snapshot", StringComparison.Ordinal)))
                disk.Delete($"{directory}/{name}");
        }
    }

    private static bool Has(string name, string extraSuffix) => name.EndsWith(extraSuffix, StringComparison.Ordinal);

    private static bool IsLog(string name) => name.Contains(".log", StringComparison.Ordinal);

    /// <summary>The offset that a file's name begins with; -1 if it does not begin with one.</summary>
    private static long BaseOf(string name) =>
        name.IndexOf('.') is var dot and > 0
        && long.TryParse(name.AsSpan(0, dot), NumberStyles.None, CultureInfo.InvariantCulture, out long number)
            ? number
            : -1;
}
