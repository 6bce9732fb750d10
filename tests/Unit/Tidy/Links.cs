using System.Text.RegularExpressions;

namespace Millrace.Unit.Tidy;

/// <summary>Links between pages, and pages that code, alerts and scripts name, lead to something that exists.</summary>
public sealed partial class Links
{
    private static IEnumerable<SourceFile> Pages =>
        SourceFile.All.Where(file => file.Path.EndsWith(".md", StringComparison.Ordinal) && !IsTestData(file));

    [Fact]
    public void EveryLinkHasItsFileAndHeading()
    {
        var links = Pages.SelectMany(LinksOf).ToList();

        Assert.NotEmpty(links);
        AssertNone(links.Where(link => !link.Exists));
    }

    [Fact]
    public void EveryPageThatIsNamedExists()
    {
        var named = SourceFile.All.Where(file => !IsTestData(file))
            .SelectMany(file => NamedPage().Matches(file.Text).Select(page => Link.To(file, ".", page.Value)))
            .ToList();

        Assert.NotEmpty(named);
        AssertNone(named.Where(link => !link.Exists));
    }

    [Fact]
    public void TheIndexListsEveryPage()
    {
        var index = Pages.Single(page => page.Path == "docs/README.md");
        var listed = LinksOf(index).Select(link => link.Path).Append(index.Path).ToHashSet();

        AssertNone(Pages.Where(page => page.Path.StartsWith("docs/", StringComparison.Ordinal))
            .Where(page => !listed.Contains(page.Path) && !listed.Contains(page.Folder))
            .Select(page => page.Path));
    }

    private static void AssertNone<T>(IEnumerable<T> offences) => Assert.Equal("", string.Join('\n', offences));

    private static bool IsTestData(SourceFile file) => file.Path.StartsWith("tests/Data/", StringComparison.Ordinal);

    private static IEnumerable<Link> LinksOf(SourceFile page) =>
        MarkdownLink().Matches(Code().Replace(page.Text, ""))
            .Select(link => link.Groups["target"].Value)
            .Where(target => !target.Contains("://", StringComparison.Ordinal))
            .Select(target => Link.To(page, page.Folder, target));

    /// <summary>The anchors that GitHub gives a page's headings.</summary>
    private static IEnumerable<string> Anchors(string page) =>
        Heading().Matches(page).Select(heading =>
            Punctuation().Replace(heading.Groups["text"].Value.ToLowerInvariant(), "").Replace(' ', '-'));

    [GeneratedRegex(@"\]\((?<target>[^)\s]+)\)")]
    private static partial Regex MarkdownLink();

    [GeneratedRegex(@"(?<![\w/.])docs/[\w/-]+\.md(#[\w-]+)?")]
    private static partial Regex NamedPage();

    [GeneratedRegex("^```.*?^```|`[^`\n]*`", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex("^#+ (?<text>.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();

    /// <param name="Path">The target, relative to the checkout.</param>
    private sealed record Link(string From, string Path, string? Anchor)
    {
        public bool Exists => System.IO.Path.Exists(Checkout.File(Path))
            && (Anchor is null || Anchors(File.ReadAllText(Checkout.File(Path))).Contains(Anchor));

        public static Link To(SourceFile from, string folder, string target)
        {
            var parts = target.Split('#', 2);
            var file = parts[0].Length == 0 ? Checkout.File(from.Path) : Checkout.File(folder, parts[0]);
            return new(from.Path, System.IO.Path.GetRelativePath(Checkout.Root, file), parts.ElementAtOrDefault(1));
        }

        public override string ToString() => $"{From} links to {Path}{(Anchor is null ? "" : "#" + Anchor)}";
    }
}
