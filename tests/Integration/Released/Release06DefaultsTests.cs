namespace Millrace.Integration.Released;

/// <summary>The defaults of release 0.6.0 stay, without <c>compatibility</c> and with <c>current</c>.</summary>
public sealed class Release06DefaultsTests
{
    [Theory]
    [MemberData(nameof(ScriptSets.Release06Defaults), MemberType = typeof(ScriptSets))]
    public Task Script(string script) => new ReleasedScript(script).CheckAsync();
}
