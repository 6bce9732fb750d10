using Millrace.Commands.Config.Findings;
using Millrace.Unit.Tidy;

namespace Millrace.Unit.Commands.References;

public sealed class FindingReferenceTests
{
    /// <summary>The catalogue itself, and the reports that have codes of their own.</summary>
    private static readonly string[] OtherFolders =
        ["src/Millrace/Commands/Config/", "src/Core/Log/Verification/", "src/Schemas/"];

    /// <summary>Codes that reach their finding in a way that <see cref="RaisedCodes"/> does not follow.</summary>
    private static readonly string[] Indirect =
    [
        "column_added", "column_changed", "gap", "jobs_ignored", "pattern_without_type", "pipeline_unhealthy",
        "privileges",
    ];

    /// <summary>Names that only look like codes to <see cref="RaisedCodes"/>.</summary>
    private static readonly string[] NoCodes = ["grant_type"];

    private static readonly Lazy<HashSet<string>> Raised = new(FindRaised);

    private static IEnumerable<string> Listed => FindingCatalogue.Sections.SelectMany(CodesOf);

    [Fact]
    public void EachCodeThatIsRaisedIsInTheCatalogue() => Assert.Empty(Raised.Value.Except(Listed));

    [Fact]
    public void EachCodeInTheCatalogueIsRaised() => Assert.Empty(Listed.Except(Raised.Value));

    [Fact]
    public void ASectionHasEachCodeOnce() =>
        Assert.All(FindingCatalogue.Sections, section => Assert.Distinct(CodesOf(section)));

    [Fact]
    public void TheSearchSeesLiteralsAndConstantsButNoComparisons()
    {
        SourceFile[] files =
        [
            new("Codes.cs", """class Codes { public const string Late = "too_late", Unused = "not_used"; }"""),
            new("Checks.cs", """
                yield return new Finding("toast", problem, fix);
                yield return Finding.Wrong(Codes.Late, table, problem, fix);
                Finding Made() => new("target_typed", problem, fix);
                var isOld = finding.Name == "only_compared";
                """),
        ];

        Assert.Equal("target_typed toast too_late", string.Join(' ', RaisedCodes.In(files).Order()));
    }

    [Fact]
    public void TheReferencePageEndsWithTheCatalogue()
    {
        var page = File.ReadAllText(Checkout.File("docs", "reference", "findings.md"));

        Assert.True(
            page.EndsWith(Printed(""), StringComparison.Ordinal),
            "docs/reference/findings.md must end with what 'millrace config docs --findings' prints: run ./dev docs");
    }

    [Fact]
    public void AWordSelectsItsRowsAndTheirSections()
    {
        var lines = Printed("wal_level").Split('\n');

        Assert.Equal("## PostgreSQL", Assert.Single(lines, it => it.StartsWith('#')));
        Assert.Single(lines, it => it.StartsWith("| `", StringComparison.Ordinal));
    }

    private static IEnumerable<string> CodesOf(FindingSection section) => section.Entries.SelectMany(it => it.Codes);

    private static string Printed(string text)
    {
        using var output = new StringWriter();
        FindingReference.Write(output, text);
        return output.ToString();
    }

    private static HashSet<string> FindRaised()
    {
        var files = SourceFile.Code.Where(file => file.Path.StartsWith("src/", StringComparison.Ordinal)
            && !OtherFolders.Any(folder => file.Path.StartsWith(folder, StringComparison.Ordinal))).ToList();
        return
        [
            .. RaisedCodes.In(files).Except(NoCodes),
            .. Indirect.Where(code => files.Exists(it => it.Text.Contains($"\"{code}\"", StringComparison.Ordinal))),
        ];
    }
}
