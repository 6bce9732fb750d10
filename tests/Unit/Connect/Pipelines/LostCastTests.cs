using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class LostCastTests
{
    [Theory]
    [InlineData("t", "a", false)]
    [InlineData("t", "b", false)]
    [InlineData("t", "c", true)]
    [InlineData("u", "a", true)]
    public void ARenameThatLeavesACastIsReported(string table, string column, bool isLost)
    {
        var rules = new CastRules(["column t.a to bigint", "column t.b to bigint"]);

        var found = rules.LostIn(new Migration("PostgreSQL", TableOf("t", "a"), TableOf(table, column)));

        Assert.Equal(isLost, found.Any());
    }

    private static TableDefinition TableOf(string name, string column) =>
        new("public", name, [new ColumnDefinition(1, column, "text")], []);
}
