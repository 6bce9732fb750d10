namespace Millrace.Integration.Released;

/// <summary>Released scripts that copy databases still give their results.</summary>
public sealed class ReleasedPipelineTests
{
    [Theory]
    [MemberData(nameof(ScriptSets.Pipelines), MemberType = typeof(ScriptSets))]
    public Task Pipelines(string script) => new ReleasedScript(script).CheckAsync();
}
