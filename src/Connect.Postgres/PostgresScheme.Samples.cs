using System.Globalization;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Types;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Selftests;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres;

/// <summary>The events of a selftest's tables, which no database has.</summary>
public sealed partial class PostgresScheme : ISampleSource
{
    string ISampleSource.Product => "PostgreSQL";

    LogPosition ISampleSource.Position => new LsnPosition(end: default);

    ISourceBlock ISampleSource.NewSourceBlock(ConnectorConfig capture) => WalSourceBlock.Of(capture, default);

    TableSchema ISampleSource.SchemaOf(TableDefinition table, ConnectorConfig capture)
    {
        var modes = capture.ValueModes();
        List<TableColumn> columns = [.. table.Columns.Select((column, index) =>
            new TableColumn(column.Name, column.Name, index, TypeOf(column.Type, modes), column.NotNull))];
        var topic = new TopicNaming(capture).TopicOf(table.Schema, table.Name);
        var key = columns.FindAll(column => table.Key.Contains(column.Name));
        return new TableSchema(new TableNames(table.Schema, table.Name, topic, topic), columns, key,
            capture.ConverterSettings(), WalSourceBlock.SourceSchema);
    }

    private static ColumnType TypeOf(string declared, PostgresValueModes modes)
    {
        const int HeaderSize = 4;
        var parts = declared.Split('(', ',', ')');
        var name = parts[0] switch
        {
            "smallint" => "int2",
            "integer" => "int4",
            "bigint" => "int8",
            "boolean" => "bool",
            "real" => "float4",
            "double precision" => "float8",
            "timestamp with time zone" => "timestamptz",
            var other => other.Split(' ')[0],
        };
        var typMod = parts is [_, var digits, var scale, _] ? (Number(digits) << 16) + Number(scale) + HeaderSize : -1;
        var type = new PgType(Oid: 1, name, Kind: 'b', Element: 0, BaseType: 0, TypMod: -1);
        return new TypeMapping(modes, new Dictionary<uint, PgType> { [type.Oid] = type }).Resolve(type.Oid, typMod);

        static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
    }
}
