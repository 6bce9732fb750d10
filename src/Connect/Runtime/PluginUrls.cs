namespace Millrace.Connect.Runtime;

/// <summary>The URLs that name a plugin's databases in a pipeline.</summary>
/// <param name="Schemes">In lower case.</param>
/// <param name="Load">Creates one of them, and so loads the plugin's assembly.</param>
public sealed record PluginUrls(IReadOnlyList<string> Schemes, Func<string, IUrlScheme> Load);

/// <summary>A plugin's description of one scheme, which pipelines read.</summary>
public interface IUrlScheme
{
    /// <summary>The usual one of its spellings.</summary>
    string Name { get; }
}
