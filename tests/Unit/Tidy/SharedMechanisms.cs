using System.Text.RegularExpressions;

namespace Millrace.Unit.Tidy;

/// <summary>What the program does in one place only, so that it behaves the same for every feature.</summary>
public sealed class SharedMechanisms
{
    [Theory]
    [InlineData("src/Protocol/Io/Certificates/",
        @"X509CertificateLoader|X509Certificate2\.CreateFrom|ImportFromPemFile|JksStore")]
    [InlineData("src/Protocol/ExponentialBackoff.cs", @"(?i)<< (doublings|Math\.Min)|(backoff|delay)\w* \* 2\b")]
    public void OnlyItsOwnerDoesIt(string owner, string pattern)
    {
        var users = SourceFile.Code
            .Where(file => file.Path.StartsWith("src/", StringComparison.Ordinal) && Regex.IsMatch(file.Text, pattern))
            .Select(file => file.Path)
            .ToList();

        Assert.NotEmpty(users);
        Assert.All(users, path => Assert.StartsWith(owner, path, StringComparison.Ordinal));
    }
}
