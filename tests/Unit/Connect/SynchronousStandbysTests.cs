using Millrace.Connect.Postgres.Replication;

namespace Millrace.Unit.Connect;

public sealed class SynchronousStandbysTests
{
    [Theory]
    [InlineData("", "None")]
    [InlineData("east, millrace, \"millrace shop2\", \"a*\", \"b, *\", \"c\"\",*\"", "None")]
    [InlineData("*", "Substitute")]
    [InlineData("\"*\"", "Substitute")]
    [InlineData("any 1(*)", "Substitute")]
    [InlineData("FIRST 2 (east,*)", "Substitute")]
    [InlineData("east, \"Millrace SHOP\"", "Substitute")]
    [InlineData("2, \"millrace shop\"", "Substitute")]
    [InlineData("ANY 2 (east, west, \"millrace shop\")", "Substitute")]
    [InlineData("\"millrace shop\"", "Required")]
    [InlineData("2 (east, \"millrace shop\")", "Required")]
    [InlineData("ANY 1 (\"millrace other\", \"millrace shop\")", "Required")]
    public void TheSettingGivesAConnectorItsRole(string setting, string role) =>
        Assert.Equal(role, $"{SynchronousStandbys.RoleOf(setting, "shop")}");
}
