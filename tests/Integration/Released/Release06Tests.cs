namespace Millrace.Integration.Released;

/// <summary>Scripts of release 0.6.0 still give their results.</summary>
public sealed class Release06Tests
{
    [Theory]
    [MemberData(nameof(ScriptSets.Release06), MemberType = typeof(ScriptSets))]
    public Task Script(string script) => new ReleasedScript(script).CheckAsync();
}
