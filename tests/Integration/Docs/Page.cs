using System.Text.RegularExpressions;

namespace Millrace.Integration.Docs;

/// <summary>A block of a page: something to run, a file, or what the commands before it print.</summary>
/// <param name="Language">As it stands behind the fence: <c>sh</c>, <c>text</c>, <c>csharp</c> ...</param>
/// <param name="File">The name in the line before the block, if that is nothing but a name and a colon.</param>
/// <param name="Text">With a line break at the end.</param>
internal sealed record Block(string Language, string? File, string Text)
{
    public bool IsCommand => Language is "sh" or "sql" or "console";
}

/// <summary>README.md and the pages in docs/, by their paths there without the ending.</summary>
internal static partial class Page
{
    public static IEnumerable<string> All =>
    [
        "README",
        .. Directory.GetFiles(Checkout.File("docs"), "*.md", SearchOption.AllDirectories)
            .Select(path => Path.ChangeExtension(Path.GetRelativePath(Checkout.File("docs"), path), null))
            .Where(name => name != "README").Order(StringComparer.Ordinal),
    ];

    /// <summary>The blocks, in their order.</summary>
    public static IEnumerable<Block> Read(string name) =>
        Fenced().Matches(File.ReadAllText(Checkout.File(name == "README" ? "." : "docs", name + ".md")))
            .Select(block => new Block(
                block.Groups["language"].Value,
                block.Groups["file"].Success ? block.Groups["file"].Value : null,
                block.Groups["text"].Value));

    [GeneratedRegex("^(`(?<file>[^`\n]+)`:\n)?```(?<language>\\w*)\n(?<text>.*?)^```$",
        RegexOptions.Multiline | RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Fenced();
}
