namespace Millrace.Integration.Released;

/// <summary>Scripts that rely on the defaults of release 0.3.0 give their results with <c>compatibility=0.3</c>.
/// </summary>
public sealed class Release03DefaultsTests
{
    [Theory]
    [MemberData(nameof(ScriptSets.Release03Defaults), MemberType = typeof(ScriptSets))]
    public Task Script(string script) => new ReleasedScript(script).CheckAsync();
}
