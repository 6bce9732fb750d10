using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Jdbc.Writing;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>The statements that join a table and its stage by their key.</summary>
internal sealed class SwitchSql(SqlDialect dialect, StagedTable staged)
{
    public string Table { get; } = dialect.Quote(staged.Original.Name);

    public string Staged { get; } = dialect.Quote(staged.Table.Name);

    private string SameKey => string.Join(
        " AND ", staged.Key.Select(column => dialect.SameKey(column, In(Table, column), In(Staged, column))));

    /// <summary>What follows FROM for the table's rows whose keys the stage has.</summary>
    public string SharedRows => $"{RowsOf(Table)} WHERE EXISTS (SELECT 1 FROM {Staged} WHERE {SameKey})";

    /// <summary>The condition that a row of one of the two tables has no row of its key in the other.</summary>
    public string IsOnlyIn(string table) => $"NOT EXISTS (SELECT 1 FROM {RowsOf(OtherThan(table))} WHERE {SameKey})";

    /// <summary>Deletes the rows that the other table has too, with the same values in some columns.</summary>
    public string DeleteShared(string table, IEnumerable<Column> equal)
    {
        var condition = string.Join(" AND ", equal.Select(SameValue).Prepend(SameKey));
        return dialect.DeleteJoined(RowsOf(table), RowsOf(OtherThan(table)), condition);
    }

    /// <summary>Gives columns the values of the other table. A staged row is also marked as a replacement.</summary>
    public string Take(string table, IEnumerable<Column> columns)
    {
        var other = OtherThan(table);
        var assignments = columns.Select(it => $"{dialect.Quote(it.Name)} = {In(other, it)}")
            .Concat(table == Staged ? [$"{Stage.Replaces} = 1"] : []);
        return dialect.UpdateJoined(RowsOf(table), RowsOf(other), SameKey, assignments);
    }

    /// <param name="rows">What follows WHERE, for the staged rows.</param>
    public string Insert(IReadOnlyList<Column> columns, string rows) => InsertFrom(columns, $"{Staged} WHERE {rows}");

    /// <param name="rows">What follows FROM.</param>
    public string InsertFrom(IReadOnlyList<Column> columns, string rows) =>
        dialect.InsertSelected(Table, columns, rows);

    private string RowsOf(string table) => table == Table ? dialect.RowsOf(staged.Original) : table;

    private string OtherThan(string table) => table == Table ? Staged : Table;

    private string In(string table, Column column) => $"{table}.{dialect.Quote(column.Name)}";

    private string SameValue(Column column) => dialect.PrintsAlike(
        column, In(Table, column), In(Staged, column), new StoredColumn(dialect, column.Declared).Expression);
}
