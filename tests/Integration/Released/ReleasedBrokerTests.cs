namespace Millrace.Integration.Released;

/// <summary>Released scripts that need no database still give their results.</summary>
public sealed class ReleasedBrokerTests
{
    [Theory]
    [MemberData(nameof(ScriptSets.SingleNode), MemberType = typeof(ScriptSets))]
    public Task SingleNode(string script) => new ReleasedScript(script).CheckAsync();

    [Theory]
    [MemberData(nameof(ScriptSets.Cluster), MemberType = typeof(ScriptSets))]
    public Task Cluster(string script) => new ReleasedScript(script).CheckAsync();

    [Theory]
    [MemberData(nameof(ScriptSets.Packages), MemberType = typeof(ScriptSets))]
    public Task Packages(string script) => new ReleasedScript(script).CheckAsync();
}
