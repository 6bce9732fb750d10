namespace Millrace.Integration.Released;

/// <summary>Pseudonyms, row ids and versions keep the values of release 0.6.0, which its targets store.</summary>
public sealed class Release06ValueTests
{
    [Theory]
    [MemberData(nameof(ScriptSets.PostgresValues), MemberType = typeof(ScriptSets))]
    public Task FromPostgres(string script) => new ReleasedScript(script).CheckAsync();

    [Theory]
    [MemberData(nameof(ScriptSets.MySqlValues), MemberType = typeof(ScriptSets))]
    public Task FromMySql(string script) => new ReleasedScript(script).CheckAsync();
}
