using Millrace.Base.Config;
using Millrace.Streams.Syntax;

namespace Millrace.Unit.Streams;

public sealed class DefaultsOptionTests
{
    [Theory]
    [InlineData("CREATE VIEW v AS SELECT 1 AS compatibility")]
    [InlineData("CREATE VIEW v (compatibility) -- why\nAS WITH w AS (SELECT 1) TABLE w")]
    [InlineData("CREATE MATERIALIZED VIEW \"as\" WITH (topic = 'compatibility', allow_partial) AS TABLE t")]
    [InlineData("CREATE SOURCE s FROM 'postgresql://db/s' FOR TABLES (a AS b, compatibility)")]
    [InlineData("CREATE SOURCE s FROM 'postgresql://db/s' FOR ALL TABLES WITH (jobs = '2')")]
    public void AStatementIsTheSameAfterTheOptionIsAddedAndRemoved(string sql)
    {
        var added = DefaultsOption.AddedTo(sql, Compatibility.Newest);

        Assert.Equal(Compatibility.Newest, DefaultsOption.In(((CreateStatement)Parser.Parse(added)[0]).Options));
        Assert.Equal(sql, DefaultsOption.RemovedFrom(added));
        Assert.Equal(sql, DefaultsOption.RemovedFrom(sql));
    }

    [Theory]
    [InlineData("(topic = compatibility, COMPATIBILITY = 0.6)", "(topic = compatibility)")]
    [InlineData("(pass_trace, 'compatibility' '0.6' /* old */, key = 'a')", "(pass_trace, key = 'a')")]
    public void OtherOptionsStay(string given, string left) => Assert.Equal(
        $"CREATE TABLE v WITH {left} AS TABLE t",
        DefaultsOption.RemovedFrom($"CREATE TABLE v WITH {given} AS TABLE t"));
}
