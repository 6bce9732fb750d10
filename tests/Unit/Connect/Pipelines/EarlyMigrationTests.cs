using Millrace.Client.Consuming;
using Millrace.Connect.Jdbc.MySql.Ddl;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class EarlyMigrationTests
{
    private static readonly ColumnDefinition Id = new(1, "id", "int"), Number = new(2, "n", "int");
    private static readonly TableDefinition Table = new("s", "t", [Id, Number], ["id"]);

    [Theory]
    [InlineData("rename row", false, 1, false)]
    [InlineData("row add row", false, 1, false)]
    [InlineData("row add rename", false, 1, true)]
    [InlineData("row drop", false, 0, true)]
    [InlineData("row drop add", true, 0, false)]
    [InlineData("row rename", true, 0, true)]
    [InlineData("link", false, 0, true)]
    public void OnlyAnAdditionPrecedesItsTablesRows(string history, bool carriesDdl, int count, bool isCopied)
    {
        var facts = new RelationalFacts(DefinitionOrigin.SameProduct) { OnlyAdds = true };
        var early = new EarlyMigrations(
            it => CheapestStep.PrecedenceOf(it, facts with { MayChangeForeignKeys = it.Statement == "link" }),
            carriesDdl);

        foreach (var step in history.Split(' '))
            early.Take(ChangeOf(step));

        Assert.Equal((count, isCopied), (early.Changes.Count, early.Conflicts.Contains("s.t")));
    }

    [Theory]
    [InlineData("CREATE INDEX i ON t (n)", true)]
    [InlineData("ALTER TABLE `t` ADD KEY `i` (`N`, id);", true)]
    [InlineData("CREATE UNIQUE INDEX i ON t (n)", false)]
    [InlineData("ALTER TABLE t ADD INDEX i (n), DROP INDEX j", false)]
    public void OnlyAPlainIndexRefusesNoEarlierRow(string sql, bool expected) =>
        Assert.Equal(expected, MySqlColumnEdits.OnlyExtends(new Migration("MySQL", Table, Table) { Statement = sql }));

    private static ChangeEntry ChangeOf(string step)
    {
        var after = step switch
        {
            "add" => Table with { Columns = [Id, Number, new(3, "m", "int")] },
            "rename" => Table with { Columns = [Id, Number with { Name = "m" }] },
            "drop" => Table with { Columns = [Id] },
            _ => Table,
        };
        var read = new ReadRecord(0, 0, DateTimeOffset.UnixEpoch, null, null, []);
        return new ChangeEntry(new JournalTable("s.t", "s", "t", "t"), "t", read)
        {
            Migration = step == "row" ? null : new Migration("MySQL", Table, after) { Statement = step },
        };
    }
}
