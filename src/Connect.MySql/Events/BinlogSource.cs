using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Serdes;

namespace Millrace.Connect.MySql.Events;

/// <summary>The place of a binlog event, as the source block shows it.</summary>
internal readonly record struct EventOrigin(string File, long Offset)
{
    public uint ServerId { get; init; }

    public string? Gtid { get; init; }

    public uint? Thread { get; init; }

    public string? Query { get; init; }
}

/// <summary>The source block of MySQL's and MariaDB's events. Only the row number is written for each row.</summary>
/// <param name="connector">mysql or mariadb.</param>
internal sealed class BinlogSource(ConnectorConfig config, string connector) : SourceBlock(config, connector)
{
    /// <summary>Stands for a null source.table, which no table's name can be.</summary>
    public const string NoTable = "\0";

    private readonly JsonOutput _beforeRow = new();
    private readonly JsonOutput _afterRow = new();
    private string? _table;

    public EventOrigin Origin
    {
        get;
        set => (field, _table) = (value, null);
    }

    /// <summary>The row's index in its event.</summary>
    public int Row { get; set; }

    public static Schema SchemaOf(string connector) => SchemaOf($"io.debezium.connector.{connector}.Source", 1,
        new("table", Schema.String.AsOptional()), new("server_id", Schema.Int64),
        new("gtid", Schema.String.AsOptional()), new("file", Schema.String), new("pos", Schema.Int64),
        new("row", Schema.Int32), new("thread", Schema.Int64.AsOptional()), new("query", Schema.String.AsOptional()));

    public static void Optional(string? text, JsonOutput output)
    {
        if (text is null)
            output.Null();
        else
            output.String(text);
    }

    public override string Describe() => $"{Origin.File}:{Origin.Offset}";

    public override void Save(WireOutput output)
    {
        output.Zigzag(Row);
        output.Text(Origin.File);
        output.Zigzag(Origin.Offset);
        output.Varint(Origin.ServerId);
        output.Text(Origin.Gtid);
        output.Zigzag(Origin.Thread ?? -1L);
        output.Text(Origin.Query);
    }

    public override void Restore(PayloadReader input)
    {
        Row = (int)input.Zigzag();
        Origin = new EventOrigin(input.Text() ?? "", input.Zigzag())
        {
            ServerId = (uint)input.Varint(),
            Gtid = input.Text(),
            Thread = input.Zigzag() is >= 0 and var thread ? (uint)thread : null,
            Query = input.Text(),
        };
    }

    protected override void WriteOwn(string schema, string table, in SourcePosition position, JsonOutput output)
    {
        if (!ReferenceEquals(table, _table))
            Prepare(_table = table);
        output.Raw(_beforeRow.Written);
        output.Long(Row);
        output.Raw(_afterRow.Written);
    }

    private void Prepare(string table)
    {
        _beforeRow.Clear();
        _beforeRow.Raw(",\"table\":"u8);
        Optional(table == NoTable ? null : table, _beforeRow);
        _beforeRow.Raw(",\"server_id\":"u8);
        _beforeRow.Long(Origin.ServerId);
        _beforeRow.Raw(",\"gtid\":"u8);
        Optional(Origin.Gtid, _beforeRow);
        _beforeRow.Raw(",\"file\":"u8);
        _beforeRow.String(Origin.File);
        _beforeRow.Raw(",\"pos\":"u8);
        _beforeRow.Long(Origin.Offset);
        _beforeRow.Raw(",\"row\":"u8);
        _afterRow.Clear();
        _afterRow.Raw(",\"thread\":"u8);
        if (Origin.Thread is { } thread)
            _afterRow.Long(thread);
        else
            _afterRow.Null();
        _afterRow.Raw(",\"query\":"u8);
        Optional(Origin.Query, _afterRow);
    }
}
