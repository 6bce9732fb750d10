using System.CommandLine;

namespace Millrace.Commands;

/// <summary>A command whose --help ends with examples.</summary>
/// <param name="name">The command's name.</param>
/// <param name="description">One sentence, or a few.</param>
/// <param name="examples">Whole command lines.</param>
internal class DocumentedCommand(string name, string description, params string[] examples) : Command(name, description)
{
    public IReadOnlyList<string> Examples => examples;
}
