using Millrace.Base.Io;

namespace Millrace.Connect.Config;

/// <summary>The directories below which the operator lets connectors write. By default there are none.</summary>
/// <param name="list">Comma-separated paths.</param>
public sealed class AllowedDirectories(string list)
{
    public const string Setting = "connector.allowed.directories";

    private readonly string[] _roots =
        list.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Whether a path is such a directory or below one, after its symbolic links are resolved.</summary>
    public bool Contains(string path) => ConfigProviders.RealPath(path) is { } real && _roots.Any(root =>
        ConfigProviders.RealPath(root) is { } allowed && LocalPaths.IsWithin(real, allowed));
}
