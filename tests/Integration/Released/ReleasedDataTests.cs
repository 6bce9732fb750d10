namespace Millrace.Integration.Released;

/// <summary>Released scripts for connectors and SQL still give their results.</summary>
public sealed class ReleasedDataTests
{
    [Theory]
    [MemberData(nameof(ScriptSets.CaptureAndSql), MemberType = typeof(ScriptSets))]
    public Task CaptureAndSql(string script) => new ReleasedScript(script).CheckAsync();
}
