using Millrace.Base.Config;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Log.Verification;

/// <summary>Checks meta.properties, which identifies the node and cluster of a data directory.</summary>
internal static class MetaPropertiesCheck
{
    private const string Name = "meta.properties";
    private const string Advice =
        "Correct it from a backup of this directory; without it the directory belongs to no node.";

    public static void Check(IDisk disk, bool isInUse, FileFindings findings)
    {
        if (!disk.Exists(findings.File))
        {
            findings.Warning(Name, "The file is missing.", "The next start creates it with a new cluster ID.");
            return;
        }

        if (!TextFiles.TryReadText(disk, findings.File, isInUse, findings, out string text))
            return;
        if (Problem(JavaProperties.Parse(text)) is { } problem)
            findings.Error(Name, problem, Advice);
    }

    private static string? Problem(Dictionary<string, string> properties)
    {
        string? version = properties.GetValueOrDefault("version");
        if (version is not ("0" or "1"))
            return version is null ? "It has no version." : $"The version {version} is unknown.";
        string key = version == "0" ? "broker.id" : "node.id"; // version 0 dates from ZooKeeper mode
        if (!int.TryParse(properties.GetValueOrDefault(key), out int node) || node < 0)
            return $"It has no valid {key}.";
        if (version == "1" && string.IsNullOrEmpty(properties.GetValueOrDefault("cluster.id")))
            return "It has no cluster.id.";
        return properties.TryGetValue("directory.id", out string? directory) && !Uuid.TryParse(directory, out _)
            ? $"'{directory}' is not a valid directory.id."
            : null;
    }
}
