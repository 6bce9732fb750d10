using System.CommandLine;

namespace Millrace.Commands;

/// <summary>A command whose --help ends with examples.</summary>
/// <param name="name">The command's name.</param>
/// <param name="description">One sentence, or a few.</param>
/// <param name="examples">Whole command lines.</param>
internal class DocumentedCommand(string name, string description, params string[] examples) : Command(name, description)
{
    public IReadOnlyList<string> Examples => examples;

    /// <summary>The sections of --help, for a command with many options. The other options follow them.</summary>
    public List<OptionGroup> OptionGroups { get; } = [];
}

/// <summary>The options of one subject.</summary>
internal sealed record OptionGroup(string Title, IReadOnlyList<Option> Options);
