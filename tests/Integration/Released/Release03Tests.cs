namespace Millrace.Integration.Released;

/// <summary>Scripts of release 0.3.0 still give their results.</summary>
public sealed class Release03Tests
{
    [Theory]
    [MemberData(nameof(ScriptSets.Release03), MemberType = typeof(ScriptSets))]
    public Task Script(string script) => new ReleasedScript(script).CheckAsync();
}
