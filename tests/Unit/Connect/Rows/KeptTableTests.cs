using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Tables;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Rows;

/// <summary>Rows are kept under one shape of their table and read under another.</summary>
public sealed class KeptTableTests
{
    private static readonly RowLayout Before = Layout("id", "a", "b");
    private static readonly KeptTable Table = Of(Before, "id", "a", "b");

    [Fact]
    public void RowComesBack()
    {
        var (isWhole, text) = Read(Table, Table.Encode(Row("1", "", null)).Row);
        Assert.True(isWhole);
        Assert.Equal("1||null", text);
    }

    /// <summary>What the server did not send is that of the old row, or not known.</summary>
    [Fact]
    public void UnchangedValuesAreThoseOfTheOldRow()
    {
        var row = Row("1", "?", "new");
        var bytes = Array.Empty<byte>();
        Assert.Equal((true, "1|old|new"), Read(Table, Table.Write(row, Row("1", "old", "b"), ref bytes).ToArray()));
        Assert.Equal((false, "1|?|new"), Read(Table, Table.Write(row, null, ref bytes).ToArray()));
    }

    [Fact]
    public void ColumnsCameAndWentSince()
    {
        var shape = Before.Shape;
        var now = Before.Next(shape with
        {
            LastNumber = 5,
            Columns =
            [
                shape.Columns[0], shape.Columns[2], new(4, "c", "25", 2) { IsFilled = true, Fill = "seven" },
                new(5, "d", "25", 2),
            ],
        }, out _);
        var table = Of(now, "id", "b", "c", "d");
        Assert.Equal((true, "1|b|seven|null"), Read(table, Table.Encode(Row("1", "a", "b")).Row));
    }

    /// <summary>The catalog does not say what old rows have in a column for which the table was rewritten.</summary>
    [Fact]
    public void ColumnCameWithValuesThatNobodyTold()
    {
        var now = Before.Next(new TableShape(9, 4, [.. Before.Shape.Columns, new(4, "c", "25", 2)]), out _);
        Assert.Equal((false, "1|a|b|?"), Read(Of(now, "id", "a", "b", "c"), Table.Encode(Row("1", "a", "b")).Row));
    }

    private static RowLayout Layout(params string[] names) => RowLayout.Of(
        new TableShape(1, names.Length, [.. names.Select((name, i) => new ShapeColumn(i + 1, name, "25", 1))]));

    private static KeptTable Of(RowLayout layout, params string[] names)
    {
        var type = new ColumnType(Schema.String, (_, _) => { }, "\"\"", []);
        List<TableColumn> columns = [.. names.Select((name, i) => new TableColumn(name, name, i, type, false))];
        var settings = new ConverterSettings(false, false, false, false);
        var schema = new TableSchema(
            new TableNames("public", "t", "t", "t"), columns, [], settings, WalSourceBlock.SourceSchema)
        {
            Row = columns,
            OldKey = [columns[0]],
        };
        return new KeptTable(7, schema, layout);
    }

    /// <summary>"?" is what the server did not send.</summary>
    private static Row Row(params string?[] values)
    {
        var row = new Row();
        row.Reset(Encoding.UTF8.GetBytes(string.Concat(values)));
        var at = 0;
        foreach (var value in values)
        {
            row.Add(value is null ? ValueKind.Null : value == "?" ? ValueKind.Unchanged : ValueKind.Text, at,
                value?.Length ?? 0);
            at += value?.Length ?? 0;
        }
        return row;
    }

    private static (bool IsWhole, string Text) Read(KeptTable table, byte[] kept)
    {
        var row = new Row();
        var isWhole = table.Read(ref kept, kept.Length, row);
        return (isWhole, string.Join('|', Enumerable.Range(0, row.Count).Select(i => row.Kind(i) switch
        {
            ValueKind.Null => "null",
            ValueKind.Unchanged => "?",
            _ => Encoding.UTF8.GetString(row.Text(i)),
        })));
    }
}
