using System.Security.Cryptography;

namespace Millrace.Shared;

/// <summary>Files that were recorded with a release. Their folder's SHA256SUMS lists them.</summary>
internal static class FrozenFiles
{
    public static void AssertUnchanged(string folder, IEnumerable<string> files)
    {
        var listed = File.ReadAllLines(Path.Combine(folder, "SHA256SUMS"));
        var present = files.Select(path => $"{Checksum(path)}  {Path.GetRelativePath(folder, path)}").ToList();

        AssertNone("These files were edited or deleted. Restore them:", [.. listed.Except(present)]);
        AssertNone("These files are new. Append their lines to SHA256SUMS:", [.. present.Except(listed)]);
    }

    private static string Checksum(string path) => Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(path)));

    private static void AssertNone(string problem, string[] lines) =>
        Assert.True(lines.Length == 0, string.Join('\n', lines.Prepend(problem)));
}
