using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Config;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>Defines a table by the columns of its capture instance, for a pipeline's rules. Pure.</summary>
internal sealed class Outlines(ConnectorConfig config)
{
    private readonly HiddenColumns _hidden = new(config, _ => []);

    /// <param name="schema">That of the instance's events.</param>
    public Migration Of(CaptureInstance instance, TableSchema schema)
    {
        var table = instance.Table;
        List<string> key = [.. schema.Keys.Select(it => it.Name)];
        var columns = instance.Columns.Select(column => new ColumnDefinition(column.Id, column.Name, Declared(column))
        {
            BaseType = Standard(column, key.Contains(column.Name)),
            NotNull = column.NotNull,
        });

        // The rules of columns name no database.
        var listed = _hidden.Apply(new TableDefinition(table.Schema, table.Name, [.. columns], key));
        return new Migration("SQL Server", Before: null,
            listed with { Schema = table.Qualifier, Database = table.Database, Id = instance.TableId });
    }

    private static string Declared(CapturedColumn column) => column.Type switch
    {
        "char" or "varchar" or "nchar" or "nvarchar" or "binary" or "varbinary" =>
            $"{column.Type}({(column.Length is { } length ? $"{length}" : "max")})",
        "decimal" or "numeric" => $"{column.Type}({column.Precision},{column.Scale})",
        "time" or "datetime2" or "datetimeoffset" => $"{column.Type}({column.Scale})",
        "timestamp" => "rowversion",
        _ => column.Type,
    };

    /// <summary>The name by which the rules know the type of a column's events; null if that is its own.</summary>
    private string? Standard(CapturedColumn column, bool isKey)
    {
        var digits = isKey ? column.Scale : Math.Min(column.Scale, config[SqlServerProperties.TimeDigits]);
        return column.Type switch
        {
            "varchar" or "nvarchar" when column.Length is null => "text",
            "nvarchar" => $"varchar({column.Length})",
            "nchar" => $"char({column.Length})",
            "ntext" => "text",
            "varbinary" when column.Length is null => "varbinary",
            "bit" => "boolean",
            "tinyint" => "smallint",
            "money" or "smallmoney" => $"decimal({column.Precision},{column.Scale})",
            "uniqueidentifier" => "uuid",
            "time" => $"time({digits})",
            "smalldatetime" or "datetime" or "datetime2" => $"timestamp({digits})",
            "datetimeoffset" => $"timestamp({digits}) with time zone",
            _ => null,
        };
    }
}
