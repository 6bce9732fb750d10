using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class TableRenameTests
{
    [Theory]
    [InlineData("ghost", "t", true)]
    [InlineData(null, "t", true)]
    [InlineData("u", null, true)]
    [InlineData("u", "v", true)]
    [InlineData("u", "u", false)]
    [InlineData("a", "b", false)]
    public void ASwapOfTablesIsNoRename(string? before, string? after, bool conflicts)
    {
        var rename = new TableRename(Owned("t"), Owned("u"), "id");

        Assert.Equal(conflicts, rename.ConflictsWith(new Migration("PostgreSQL", Defined(before), Defined(after))));

        static OwnedTable Owned(string name) => new(new($"public.{name}", "public", name, name), name, name);

        static TableDefinition? Defined(string? name) =>
            name is null ? null : new TableDefinition("public", name, [], []);
    }

    [Fact]
    public void AnArchiveKeepsTheTableOfTheFormerName()
    {
        Assert.Equal(Alterations.RenameTable, FollowedAlterations.OfStore(Alterations.RenameTable, new()));
        Assert.Equal(
            Alterations.None, FollowedAlterations.OfStore(Alterations.RenameTable, new() { SkipsDeletes = true }));
    }
}
