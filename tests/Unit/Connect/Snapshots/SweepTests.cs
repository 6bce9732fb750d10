using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Snapshots;

/// <summary>Which keys without a row are deleted from a topic, and what tells rows apart.</summary>
public sealed class SweepTests
{
    private static readonly ColumnType Type = new(Schema.String, (text, output) => output.String(text), "\"\"", []);

    private static readonly TableColumn Id = new("id", "id", 0, Type, true);

    /// <summary>A key that has changed meanwhile speaks for itself; the same key of another table does not.</summary>
    [Theory]
    [InlineData("swept", 0)]
    [InlineData("other", 1)]
    public void KeysThatHaveChangedSinceStay(string changed, int deleted)
    {
        var found = new SweptKeys { Topic = "swept" };
        found.Keys.Add((RowDigests.Of("{\"id\":\"1\"}"u8), "{\"id\":\"1\"}"u8.ToArray(), 0));
        var config = PostgresConfig.Of(new Dictionary<string, string>
        {
            ["topic.prefix"] = "shop",
            ["database.hostname"] = "h",
            ["database.user"] = "u",
            ["database.dbname"] = "d",
        });
        var sweep = new SweepWindow(new RecordPipeline(config, _ => { }));
        var table = new TableSchema(new TableNames("public", changed, changed, changed), [Id], [Id],
            new ConverterSettings(false, false, false, false), WalSourceBlock.SourceSchema);
        var change = new RowChange { Operation = Operation.Create };
        Fill(change.After, ValueKind.Text);
        sweep.Changed(table, change);
        Assert.Equal(deleted, sweep.Tombstones(found).Count());
    }

    [Fact]
    public void NullAndEmptyTextAreTwoRows()
    {
        var (one, other, key) = (new Row(), new Row(), new byte[16]);
        Fill(one, ValueKind.Null);
        other.Reset(default);
        other.Add(ValueKind.Text);
        var first = key[..RowKeys.Write(7, [Id], one, null, ref key)];
        Assert.NotEqual(first, key[..RowKeys.Write(7, [Id], other, null, ref key)]);
    }

    private static void Fill(Row row, ValueKind kind)
    {
        row.Reset("1"u8.ToArray());
        row.Add(kind, 0, kind == ValueKind.Text ? 1 : 0);
    }
}
