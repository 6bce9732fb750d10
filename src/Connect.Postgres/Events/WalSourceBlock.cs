using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Serdes;

namespace Millrace.Connect.Postgres.Events;

/// <summary>
/// Writes an event's source and transaction blocks, caching the parts that are constant for the connector. Owned by one
/// task.
/// </summary>
internal sealed class WalSourceBlock : ISourceBlock
{
    private const string SnapshotValues =
        "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental";

    public static readonly Schema SourceSchema = Schema.Struct("io.debezium.connector.postgresql.Source", 1,
        Required("version", Schema.String), Required("connector", Schema.String), Required("name", Schema.String),
        Required("ts_ms", Schema.Int64),
        new Field("snapshot", Schema.String.Named("io.debezium.data.Enum", 1, ("allowed", SnapshotValues))
            .AsOptional() with
        { Default = "\"false\"" }),
        Required("db", Schema.String), Optional("sequence", Schema.String), Optional("ts_us", Schema.Int64),
        Optional("ts_ns", Schema.Int64), Required("schema", Schema.String), Required("table", Schema.String),
        Optional("txId", Schema.Int64), Optional("lsn", Schema.Int64), Optional("xmin", Schema.Int64),
        Optional("origin", Schema.String), Optional("origin_lsn", Schema.Int64));

    private readonly byte[] _sourceStart;
    private readonly byte[] _database;
    private readonly bool _replaceNull;
    private readonly JsonOutput _start = new();
    private readonly JsonOutput _middle = new();
    private readonly JsonOutput _end = new();
    private readonly JsonOutput _whole = new();
    private WalPosition _at;
    private ulong _lsn;
    private (string, string, long, ulong, uint, string?, string?, ulong, uint) _origin;

    public WalSourceBlock(string version, string serverName, string database, bool replaceNull)
    {
        var output = new JsonOutput();
        output.Raw(",\"source\":{\"version\":");
        output.String(version);
        output.Raw(",\"connector\":\"postgresql\",\"name\":");
        output.String(serverName);
        output.Raw(",\"ts_ms\":");
        _sourceStart = output.ToArray();
        output.Clear();
        output.Raw(",\"db\":");
        output.String(database);
        _database = output.ToArray();
        _replaceNull = replaceNull;
    }

    public static WalSourceBlock Of(ConnectorConfig config, WalPosition at) => new(
        typeof(WalSourceBlock).Assembly.GetName().Version?.ToString(3) ?? "0", config[CaptureProperties.TopicPrefix],
        config[PostgresProperties.Database], config.ConverterSettings().ReplaceNullInValue)
    {
        At = at,
    };

    public string Connector => "postgresql";

    public string TextFormats => "interval.handling.mode=string, time.precision.mode=isostring";

    /// <summary>The position of the events that are written next.</summary>
    public WalPosition At { get => _at; set => _at = value; }

    public string Describe() => new Lsn(_at.Lsn).ToString();

    public void Probe(uint number) => _at = number == 0 ? default : new WalPosition
    {
        Lsn = number,
        LastCommitLsn = number,
        TransactionId = number,
        Xmin = number,
        Origin = $"{number}",
        OriginLsn = number,
    };

    public void Save(WireOutput output)
    {
        output.Varint(_at.Lsn);
        output.Varint(_at.LastCommitLsn);
        output.Varint(_at.TransactionId);
        output.Varint(_at.Xmin);
        output.Text(_at.Origin);
        output.Varint(_at.OriginLsn);
    }

    public void Restore(PayloadReader input) => _at = new WalPosition
    {
        Lsn = input.Varint(),
        LastCommitLsn = input.Varint(),
        TransactionId = (uint)input.Varint(),
        Xmin = (uint)input.Varint(),
        Origin = input.Text(),
        OriginLsn = input.Varint(),
    };

    /// <summary>
    /// Writes the source block; logical messages have no schema or table. Consecutive events usually differ only in
    /// their LSN, and snapshot rows not at all, so the unchanged parts are cached.
    /// </summary>
    public void WriteSource(string schema, string table, in SourcePosition position, JsonOutput output)
    {
        var origin = (schema, table, position.CommitMicros, _at.LastCommitLsn, _at.TransactionId,
            position.Snapshot, _at.Origin, _at.OriginLsn, _at.Xmin);
        if (origin != _origin || _start.Length == 0)
        {
            _origin = origin;
            _start.Clear();
            WriteStart(position, _start);
            _middle.Clear();
            WriteMiddle(schema, table, position, _middle);
            _end.Clear();
            WriteEnd(_end);
        }
        else if (_at.Lsn == _lsn)
        {
            if (_whole.Length == 0)
                WriteWhole(position, _whole);
            output.Raw(_whole.Written);
            return;
        }
        _lsn = _at.Lsn;
        _whole.Clear();
        WriteWhole(position, output);
    }

    private void WriteWhole(in SourcePosition position, JsonOutput output)
    {
        output.Raw(_start.Written);
        output.Long((long)_at.Lsn);
        output.Raw(_middle.Written);
        if (position.Snapshot == SourcePosition.Incremental)
            output.Null();
        else
            output.Long((long)_at.Lsn);
        output.Raw(_end.Written);
    }

    private void WriteStart(in SourcePosition position, JsonOutput output)
    {
        output.Raw(_sourceStart);
        output.Long(Milliseconds(position.CommitMicros));
        output.Raw(",\"snapshot\":"u8);
        if (position.Snapshot is not null)
            output.String(position.Snapshot);
        else
            output.Raw(_replaceNull ? "\"false\""u8 : "null"u8);
        output.Raw(_database);
        output.Raw(",\"sequence\":\"["u8);
        if (_at.LastCommitLsn == 0)
        {
            output.Null();
        }
        else
        {
            output.Raw("\\\""u8);
            output.Long((long)_at.LastCommitLsn);
            output.Raw("\\\""u8);
        }
        output.Raw(",\\\""u8);
    }

    private void WriteMiddle(string schema, string table, in SourcePosition position, JsonOutput output)
    {
        output.Raw("\\\"]\",\"ts_us\":"u8);
        output.Long(position.CommitMicros);
        output.Raw(",\"ts_ns\":"u8);
        output.Long(position.CommitMicros * 1000);
        output.Raw(",\"schema\":"u8);
        output.String(schema);
        output.Raw(",\"table\":"u8);
        output.String(table);
        output.Raw(",\"txId\":"u8);
        if (_at.TransactionId == 0)
            output.Null();
        else
            output.Long(_at.TransactionId);
        output.Raw(",\"lsn\":"u8);
    }

    private void WriteEnd(JsonOutput output)
    {
        output.Raw(",\"xmin\":"u8);
        if (_at.Xmin == 0)
            output.Null();
        else
            output.Long(_at.Xmin);
        output.Raw(",\"origin\":"u8);
        if (_at.Origin is null)
            output.Null();
        else
            output.String(_at.Origin);
        output.Raw(",\"origin_lsn\":"u8);
        if (_at.Origin is null)
            output.Null();
        else
            output.Long((long)_at.OriginLsn);
        output.Raw((byte)'}');
    }

    public void WriteTransaction(in SourcePosition position, JsonOutput output)
    {
        if (position.TotalOrder == 0)
        {
            output.Raw(",\"transaction\":null"u8);
            return;
        }
        output.Raw(",\"transaction\":{\"id\":\""u8);
        output.Long(_at.TransactionId);
        output.Raw((byte)':');
        output.Long((long)_at.Lsn);
        output.Raw("\",\"total_order\":"u8);
        output.Long(position.TotalOrder);
        output.Raw(",\"data_collection_order\":"u8);
        output.Long(position.CollectionOrder);
        output.Raw((byte)'}');
    }

    private static long Milliseconds(long micros) => micros >= 0 ? micros / 1000 : (micros - 999) / 1000;

    private static Field Required(string name, Schema schema) => new(name, schema);

    private static Field Optional(string name, Schema schema) => new(name, schema.AsOptional());
}
