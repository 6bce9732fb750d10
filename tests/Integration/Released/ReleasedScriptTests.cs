using System.Reflection;
using Millrace.Shared;

namespace Millrace.Integration.Released;

/// <summary>A program that was written against a release works unchanged in every later release.</summary>
public sealed class ReleasedScriptTests
{
    [Theory]
    [MemberData(nameof(ScriptSets.ShortForm), MemberType = typeof(ScriptSets))]
    public Task ShortForm(string script) => new ReleasedScript(script).CheckAsync();

    [Fact]
    public void NoScriptIsLeftOut()
    {
        var tested = GetType().Assembly.GetTypes().Where(type => type.Namespace == GetType().Namespace)
            .SelectMany(type => type.GetMethods())
            .SelectMany(method => method.GetCustomAttributes<MemberDataAttribute>())
            .Select(data => typeof(ScriptSets).GetProperty(data.MemberName)!.GetValue(null))
            .SelectMany(rows => (IEnumerable<TheoryDataRow<string>>)rows!)
            .Select(row => row.Data).Order(StringComparer.Ordinal).ToList();

        Assert.NotEmpty(tested);
        Assert.Equal(Names("*.sh"), tested);
        Assert.Equal(Names("*.result"), tested);

        static IEnumerable<string> Names(string pattern) =>
            Files(pattern).Select(ReleasedScript.NameOf).Order(StringComparer.Ordinal);
    }

    [Fact]
    public void NoScriptOrResultWasEdited() => FrozenFiles.AssertUnchanged(
        ReleasedScript.Root, Files("*").Where(path => Path.GetDirectoryName(path) != ReleasedScript.Root));

    private static string[] Files(string pattern) =>
        Directory.GetFiles(ReleasedScript.Root, pattern, SearchOption.AllDirectories);
}
