using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Types;
using Millrace.Connect.Sources;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Postgres.Events;

/// <summary>Logical messages as Debezium's events of operation <c>m</c>. Owned by one task.</summary>
internal sealed class MessageEvents
{
    private const string Namespace = "io.debezium.connector.postgresql.";

    private static readonly Schema KeySchema =
        Schema.Struct(Namespace + "MessageKey", 1, new Field("prefix", Schema.String.AsOptional()));

    private readonly WalSourceBlock _source;
    private readonly ColumnType _content;
    private readonly Schema _schema;
    private readonly byte[] _keyPrefix;
    private readonly byte[] _valuePrefix;
    private readonly JsonOutput _output = new();

    public MessageEvents(WalSourceBlock source, PostgresValueModes modes, ConverterSettings settings)
    {
        _source = source;
        _content = new BinaryTypes(modes).TypeOf("bytea", -1)!;
        _schema = Schema.Struct(Namespace + "MessageValue", 1,
            new Field("op", Schema.String), new Field("ts_ms", Schema.Int64.AsOptional()),
            new Field("source", WalSourceBlock.SourceSchema), new Field("transaction", Envelope.TransactionSchema),
            new Field("message", Schema.Struct(Namespace + "Message", 1,
                new Field("prefix", Schema.String.AsOptional()), new Field("content", _content.Schema.AsOptional()))));
        _keyPrefix = settings.KeySchemas ? Prefix(KeySchema) : [];
        _valuePrefix = settings.ValueSchemas ? Prefix(_schema) : [];
    }

    public Payload Key(LogicalMessage message)
    {
        _output.Clear();
        _output.Raw(_keyPrefix);
        _output.Raw("{\"prefix\":"u8);
        _output.String(message.Prefix);
        _output.Raw(_keyPrefix.Length > 0 ? "}}"u8 : "}"u8);
        return new Payload(KeySchema, _output.ToArray());
    }

    public Payload Value(LogicalMessage message, in SourcePosition position)
    {
        _output.Clear();
        _output.Raw(_valuePrefix);
        _output.Raw("{\"op\":\"m\",\"ts_ms\":"u8);
        _output.Long(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        _source.WriteSource("", "", position, _output);
        _source.WriteTransaction(position, _output);
        _output.Raw(",\"message\":{\"prefix\":"u8);
        _output.String(message.Prefix);
        _output.Raw(",\"content\":"u8);
        _content.Write(Encoding.ASCII.GetBytes("\\x" + Convert.ToHexStringLower(message.Content.Span)), _output);
        _output.Raw(_valuePrefix.Length > 0 ? "}}}"u8 : "}}"u8);
        return new Payload(_schema, _output.ToArray());
    }

    private static byte[] Prefix(Schema schema) => Encoding.UTF8.GetBytes($"{{\"schema\":{schema},\"payload\":");
}
