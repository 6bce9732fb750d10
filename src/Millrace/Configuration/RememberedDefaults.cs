using Millrace.Base.Config;
using Millrace.Broker.Io.Disk;

namespace Millrace.Configuration;

/// <summary>
/// The value of <c>compatibility</c> that <c>millrace up</c> has stored in the directory with the metadata. It applies
/// to every later server on that directory that is given no value.
/// </summary>
internal static class RememberedDefaults
{
    private const string FileName = "compatibility";

    /// <summary>Returns null if the directory has none.</summary>
    public static GivenValue? Read(string directory, SettingsReport report)
    {
        var file = Path.Combine(directory, FileName);
        try
        {
            return File.Exists(file) ? new(Compatibility.Setting, File.ReadAllText(file).Trim(), file) : null;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            report.Problems.Add($"Cannot read {file}: {unreadable.Message}");
            return null;
        }
    }

    public static bool IsOriginOf(GivenValue value) => Path.GetFileName(value.Origin) == FileName;

    public static void Write(string directory, Compatibility defaults) =>
        DataDirectory.WriteDurably(directory, FileName, $"{defaults.Column.Name}\n");
}
