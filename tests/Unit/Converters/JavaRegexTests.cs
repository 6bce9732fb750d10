using System.Text.RegularExpressions;
using Millrace.Schemas.Converters;

namespace Millrace.Unit.Converters;

public sealed class JavaRegexTests
{
    /// <summary>The results are those of Java's String.replaceAll.</summary>
    [Theory]
    [InlineData("5", "^", @"\$", "$5")]
    [InlineData("café 1", @"\w", "x", "xxxé x")]
    [InlineData("é-a.b!", @"[\w-.]", "x", "éxxxx!")]
    [InlineData("é^_1", @"[\W]", "x", "xx_1")]
    [InlineData("٣3", @"\d", "x", "٣x")]
    [InlineData("aé1", @"\p{Alpha}|\P{Alnum}", "x", "xx1")]
    [InlineData("a.[b a-[b", @"\Qa.[b\E", "x", "x a-[b")]
    [InlineData("ab", "(a)", "$10", "a0b")]
    public void ReplacesAsJavaDoes(string text, string pattern, string replacement, string expected)
    {
        var regex = new Regex(JavaRegex.Pattern(pattern, isAscii: true));
        var groups = regex.GetGroupNumbers().Length - 1;

        Assert.Equal(expected, regex.Replace(text, JavaRegex.Replacement(replacement, groups)));
    }
}
