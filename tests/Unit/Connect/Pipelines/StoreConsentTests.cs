using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class StoreConsentTests
{
    [Fact]
    public void AColumnCountsAsDroppedUnlessItsIdOrAMigrationShowsARename()
    {
        var before = new TableDefinition("s", "t", [new(1, "a", "int"), new(2, "b", "int")], []) { Id = "7" };
        var after = before with { Columns = [new(1, "c", "int")] };
        var known = KnownColumns.Of(before);

        Assert.Equal(["b"], known.DroppedIn(after, []));
        Assert.Equal(["a", "b"], known.DroppedIn(after with { Id = null }, []));
        Assert.Equal(["b"], known.DroppedIn(after with { Id = null }, [new Migration("MySQL", before, after)]));
        Assert.Empty(known.DroppedIn(after, [new Migration("MySQL", null, after)]));
    }
}
