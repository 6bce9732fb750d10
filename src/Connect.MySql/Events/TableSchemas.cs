using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.Events;

/// <summary>A column of a record key.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Type">Its SQL type, for messages.</param>
/// <param name="Form">Equal for two columns if they write one value as the same key.</param>
internal sealed record KeyColumn(string Name, string Type, string Form);

/// <summary>Turns a table's definition into the schema of its events and the layout of its rows.</summary>
/// <param name="Connector">mysql or mariadb.</param>
internal sealed record TableSchemas(Server Server, MySqlTypes Types, string Connector)
{
    private readonly BooleanColumns _booleans = new(Server.Context.Config);

    public static async Task<TableSchemas> OfAsync(Server server, string connector, CancellationToken cancellation) =>
        new(server, new MySqlTypes(ModesOf(server.Context.Config), await server.CharsetsAsync(cancellation)),
            connector);

    public async ValueTask<(TableSchema Schema, RowLayout Layout)> BuildAsync(
        DeclaredTable table, CancellationToken cancellation)
    {
        var columns = ColumnsOf(table);
        var source = SourceOf(table);
        var key = Server.Context.Tables.KeyOf(source, source.Columns);
        var layout = await Types.LayoutAsync(columns, cancellation);
        var visible = columns.Where(column => !column.Hidden).Select(column => ColumnOf(column,
            key.Contains(column.Name) ? KeyTypeOf(table.Name, column) : TypeOf(column)));
        return (Server.Context.Tables.Build(source, [.. visible], BinlogSource.SchemaOf(Connector)), layout);
    }

    /// <summary>The columns of a table's record key.</summary>
    public List<KeyColumn> KeyOf(DeclaredTable table)
    {
        var (columns, source) = (ColumnsOf(table), SourceOf(table));
        var names = Server.Context.Tables.KeyOf(source, source.Columns);
        return [.. names.Select(name => table.IndexOf(name) is var at and >= 0
            ? new KeyColumn(name, SchemaChanges.TypeName(columns[at]), FormOf(columns[at])) : new(name, "", ""))];
    }

    /// <summary>The names by which column rules select a table that a schema-change tool has copied.</summary>
    public static IReadOnlyList<string> OriginalsOf(TableName name) =>
        [.. ToolCopies.OriginalsOf(name).Select(original => original.ToString())];

    private static SourceTable SourceOf(DeclaredTable table) => new(table.Name.Database, table.Name.Table)
    {
        Key = [.. table.Key().Select(column => table.Columns[column].Name)],
        Columns = [.. table.Columns.Where(column => !column.Hidden).Select(column => column.Name)],
        Originals = OriginalsOf(table.Name),
    };

    /// <summary>Since 8.0.19, MySQL keeps no display width of an unsigned integer, so a snapshot sees none.</summary>
    private DeclaredColumn[] ColumnsOf(DeclaredTable table)
    {
        var dropsWidths = !Server.IsMariaDb && Server.IsAtLeast(8, 0, 19);
        return [.. table.Columns.Select(column => column with
        {
            IsBoolean = _booleans.Matches(table.Name.ToString(),
                dropsWidths && column is { Unsigned: true, Zerofill: false } ? column with { Length = null } : column),
        })];
    }

    /// <summary>
    /// Without its schema, a key shows neither the width of an integer nor a type's other attributes.
    /// </summary>
    private string FormOf(DeclaredColumn column)
    {
        var schema = TypeOf(column).Schema;
        var padding = column.Type is "timestamp" or "binary" ? column.Length : column.Scale;
        return Server.Context.Config[CaptureProperties.KeyHasSchema]
            ? $"{schema} {padding ?? 0} {column.NotNull} {Convert.ToHexString(Types.DefaultOf(column) ?? [])}"
            : $"{(schema.Type is "int16" or "int32" ? "int64" : schema.Type)} {schema.Name} {padding ?? 0}";
    }

    private ColumnType KeyTypeOf(TableName table, DeclaredColumn column)
    {
        var isReported = false;
        return Types.Watched(column, TypeOf(column), loss =>
        {
            if (!isReported)
                Server.Context.Findings.Remember(new TopicFault("key_not_exact",
                    $"the key column {table}.{column.Name} has {loss.Cause}, which its record key does not keep. Rows "
                    + "may share a key and replace each other", [table.ToString()])
                { Repair = FaultRepair.Emptying, Advice = $"{loss.Remedy}; empty the topic" }, Server.Context.Log);
            isReported = true;
        });
    }

    private ColumnType TypeOf(DeclaredColumn column) => Types.TypeOf(column) is var type
        && column.Comment is { Length: > 0 } && SchemaChanges.HasComments(Server.Context.Config, Connector)
        ? type with { Schema = type.Schema with { Doc = column.Comment } } : type;

    private SourceColumn ColumnOf(DeclaredColumn column, ColumnType type) => new(column.Name, type)
    {
        NotNull = column.NotNull,
        Default = Types.DefaultOf(column),
        MaxLength = column is { Type: "char" or "varchar", Length: { } length } ? length : int.MaxValue,
        TypeName = SchemaChanges.TypeName(column),
        Length = SchemaChanges.LengthOf(column),
        Scale = column.Scale,
    };

    private static TypeModes ModesOf(ConnectorConfig config) => new(ValueModes.Of(config))
    {
        IsUnsignedPrecise = config[MySqlProperties.BigintUnsignedHandlingMode] == "precise",
        AdjustsYears = config[MySqlProperties.EnableTimeAdjuster],
        FailsOnLoss = config[MySqlProperties.EventConvertingFailureHandlingMode] == "fail",
    };
}
