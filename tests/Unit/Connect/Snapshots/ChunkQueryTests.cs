using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Unit.Connect.Snapshots;

public sealed class ChunkQueryTests
{
    private static readonly TableRead Read = new(new TableDescription(7, "public", "t", 'r', 'd'),
        new TableSchema(new TableNames("public", "t", "t", "t"), [], [], new(false, false, false, false),
            WalSourceBlock.SourceSchema),
        new TableAccess())
    {
        Requested = new HashSet<string>(),
    };

    private static readonly TableSnapshot Progress = new("public.t", "s")
    {
        Last = ["1", "it's"],
        Maximum = ["9", "z"],
        Filter = "a < 5 OR a > 7",
    };

    [Fact]
    public void CompositeKeysAreComparedAsOne()
    {
        KeyColumn[] key = [new("a", KeyColumn.BuiltIn), new("b c", KeyColumn.BuiltIn)];
        var query = new ChunkQuery(Read, key, Progress);
        var range = Assert.Single(query.Ranges);
        Assert.Equal($"({key[0].Operand}, {key[1].Operand}) OPERATOR(pg_catalog.>) "
            + $"({key[0].Constant("1")}, CASE WHEN false THEN source.\"b c\" ELSE 'it''s' END)", range);
        Assert.EndsWith("""AND (a < 5 OR a > 7) ORDER BY source."a", source."b c" FETCH FIRST 10 ROWS WITH TIES""",
            query.Rows(range, 10), StringComparison.Ordinal);
    }

    [Fact]
    public void OperatorsOfSeveralSchemasTakeARangeForEachColumn()
    {
        KeyColumn a = new("a", KeyColumn.BuiltIn), b = new("b", ["lt", "le", "eq", "ge", "gt"]);
        Assert.Equal(
        [
            $"{a.Compare(KeyComparison.Equal, "1")} AND {b.Operand} gt {b.Constant("it's")}",
            a.Compare(KeyComparison.Greater, "1"),
        ], new ChunkQuery(Read, [a, b], Progress).Ranges);
    }

    [Fact]
    public void TableWithoutKeyIsReadByPages()
    {
        var progress = new TableSnapshot("public.t", "s")
        {
            Key = ChunkQuery.OrderOf(Read, []),
            Last = ["64"],
            Maximum = ["130"],
        };
        var query = new ChunkQuery(Read, [], progress);
        Assert.Equal(["ctid >= '(64,0)'::tid AND ctid < '(128,0)'::tid"], query.Ranges);
        Assert.Equal(128, query.NextPage);
        Assert.False(query.IsLastPage);
    }
}
