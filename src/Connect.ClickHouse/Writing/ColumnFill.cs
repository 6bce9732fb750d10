using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.ClickHouse.Types;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>
/// Gives a table's old rows constants in new columns. Each column is added with its constant as the default, so readers
/// never see another value. The values are then stored, so that they depend on no default that a user could change.
/// </summary>
internal sealed class ColumnFill(Session session, TableDdl ddl)
{
    /// <summary>The default of each new column; null if a name is taken, or a value has no exact expression.</summary>
    public async Task<Dictionary<string, string>?> DefaultsAsync(
        Table table, SinkRecord values, CancellationToken cancellation)
    {
        var row = RowEncoder.RowOf(values);
        var defaults = new Dictionary<string, string>();
        foreach (var column in SourceColumn.AllOf(row.Schema, key: []))
        {
            if (table.Find(column.Name) is not null || CellOf(table, column, row) is not { } cell
                || await ExpressionAsync(column.FullType, cell, cancellation) is not { } expression)
                return null;
            defaults[column.Name] = expression;
        }
        return defaults;
    }

    /// <summary>Stores the columns' defaults in the old rows, and removes them. False if ClickHouse refuses.</summary>
    public async Task<bool> TryStoreAsync(Table table, ICollection<string> columns, CancellationToken cancellation)
    {
        var storing = columns.Select(column => $"MATERIALIZE COLUMN {Quoted(column)}");
        var removing = columns.Select(column => $"MODIFY COLUMN {Quoted(column)} REMOVE DEFAULT");
        return await ddl.TryAlterAsync(table, storing, cancellation) is not null
            && await ddl.TryAlterAsync(table, removing, cancellation) is not null;
    }

    /// <summary>The RowBinary that an insert would have, in hex; null if the column does not hold the value.</summary>
    private string? CellOf(Table table, SourceColumn column, Struct row)
    {
        var output = new JsonOutput();
        var writer = new CellWriter(output, session.Settings.AllowedLosses);
        var type = ColumnType.Parse(column.FullType, table.Entry.HasAllYears);
        try
        {
            if (row.Schema.IndexOf(column.Name) is >= 0 and var index)
                writer.Write(type, row.Schema.Fields?[index].Schema, row.Values[index]);
            else
                writer.Write(type, schema: null, Value.Of(true)); // An array's presence column.
            return Convert.ToHexString(output.Written);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>Has the server print a cell, and checks that it parses this text to the same bytes.</summary>
    private async Task<string?> ExpressionAsync(string type, string cell, CancellationToken cancellation)
    {
        try
        {
            var text = await session.ScalarAsync<string>(
                "hex(toString(v))", $"FROM format(RowBinary, {Literal($"v {type}")}, unhex('{cell}'))", cancellation);
            var expression = $"CAST(unhex({Literal(text ?? "")}), {Literal(type)})";
            var read = await session.ScalarAsync<string>(
                $"hex(formatRow('RowBinary', {expression}))", rest: "", cancellation);
            return read == cell ? expression : null;
        }
        catch (ConnectorException e) when (e.ServerError == ServerError.Other)
        {
            return null;
        }
    }
}
