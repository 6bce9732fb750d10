using System.Text;
using System.Text.Json;
using Confluent.Kafka;

namespace Millrace.Integration.Sinks;

/// <summary>
/// A topic of change events as Debezium's PostgreSQL connector writes them, and the model of what a target must hold
/// of it. One caller at a time.
/// </summary>
internal sealed class ChangeTopic(IProducer<byte[]?, byte[]?> producer, string name, int partitions, string oddField)
{
    private const string IdField = """{"type":"string","optional":false,"field":"id"}""";
    private const string NameField = """{"type":"string","optional":false,"field":"name"}""";
    private readonly List<Task<DeliveryResult<byte[]?, byte[]?>>> _pending = [];
    private readonly string _oddField = JsonSerializer.Serialize(oddField);
    private readonly Dictionary<bool, string> _valueSchemas = [];
    private IProducer<byte[]?, byte[]?> _producer = producer;
    private long _seq = (1L << 53) + 1;

    public string Name => name;

    public bool WithSchemas { get; init; } = true;

    /// <summary>Whether the table has the column extra by now.</summary>
    public bool HasExtra { get; set; }

    /// <summary>Whether the primary key also has the column name by now.</summary>
    public bool HasNameInKey { get; set; }

    /// <summary>The table that results from the events.</summary>
    public Dictionary<string, ContractRow> Table { get; } = new(StringComparer.Ordinal);

    /// <summary>The row of each create and update, as it was sent.</summary>
    public List<ContractRow> Upserts { get; } = [];

    /// <summary>The <c>before</c> of each delete.</summary>
    public List<ContractRow> Deletes { get; } = [];

    /// <summary>The offset after the last acknowledged record, by partition.</summary>
    public long[] Ends { get; private set; } = new long[partitions];

    /// <summary>Rows with a higher sequence number are of a later topic of this name.</summary>
    public long LastOfFormerTopic { get; private set; }

    /// <summary>Continues in a topic that was created again, with a producer that has not known the former.</summary>
    public void ContinueIn(IProducer<byte[]?, byte[]?> fresh)
    {
        _producer = fresh;
        LastOfFormerTopic = _seq;
        Array.Clear(Ends);
    }

    public ContractRow NewRow(string id, string? text, string? body) =>
        new(id, ++_seq, text, body, text, HasExtra ? long.MaxValue - _seq % 1000 : null);

    public void Upsert(ContractRow row)
    {
        var old = Table.GetValueOrDefault(row.Id);
        Send(row.Id, Envelope(old is null ? "c" : "u", null, row), row.Name);
        Table[row.Id] = row.Body == ContractRow.Unavailable ? row with { Body = old!.Body } : row;
        Upserts.Add(row);
    }

    public void Delete(string id)
    {
        var before = new ContractRow(id, ++_seq, null, null, null);
        Send(id, Envelope("d", before, null));
        Send(id, null);
        Table.Remove(id);
        Deletes.Add(before);
    }

    public void Truncate()
    {
        Send(null, Envelope("t", null, null));
        Table.Clear();
    }

    /// <summary>Sends an event that the model does not expect in the target.</summary>
    public Task<DeliveryResult<byte[]?, byte[]?>> Poison(ContractRow row) =>
        Send(row.Id, Envelope("c", null, row), row.Name);

    /// <summary>Sends a delete that the model does not apply. Its seq is the filler of a required column.</summary>
    public Task<DeliveryResult<byte[]?, byte[]?>> DeleteWithFillers(string id) =>
        Send(id, Envelope("d", new ContractRow(id, 0, null, null, null), null));

    public Task<DeliveryResult<byte[]?, byte[]?>> Garbage() => Send("garbage", "{\"schema\":{\"type\":"u8.ToArray());

    /// <summary>Creates a row in every partition, so that a sink that reaches the ends has run since now.</summary>
    public void Touch()
    {
        var missing = Enumerable.Range(0, Ends.Length).ToHashSet();
        while (missing.Count > 0)
        {
            var row = NewRow($"last-{_seq}", "last", null);
            if (missing.Remove(PartitionOf(row.Id)))
                Upsert(row);
        }
    }

    /// <summary>Spreads the keys over one more partition from now on.</summary>
    public void Grow() => Ends = [.. Ends, 0];

    public async Task FlushAsync()
    {
        foreach (var sent in await Task.WhenAll(_pending))
            Ends[sent.Partition] = Math.Max(Ends[sent.Partition], sent.Offset + 1);
        _pending.Clear();
    }

    private int PartitionOf(string? id) => (id ?? "").Sum(c => c) % Ends.Length;

    private Task<DeliveryResult<byte[]?, byte[]?>> Send(string? id, byte[]? value, string? rowName = null)
    {
        var fields = HasNameInKey ? $"{IdField},{NameField}" : IdField;
        var key = id is null ? null : Wrapped(
            $$"""{"type":"struct","fields":[{{fields}}],"optional":false,"name":"t.Key"}""",
            HasNameInKey ? JsonSerializer.Serialize(new { id, name = rowName }) : JsonSerializer.Serialize(new { id }));
        _pending.Add(_producer.ProduceAsync(
            new TopicPartition(name, PartitionOf(id)), new Message<byte[]?, byte[]?> { Key = key, Value = value }));
        return _pending[^1];
    }

    private byte[] Envelope(string op, ContractRow? before, ContractRow? after)
    {
        if (!_valueSchemas.TryGetValue(HasExtra, out var schema))
            _valueSchemas[HasExtra] = schema = ValueSchema();
        var source = $$"""
            {"connector":"postgresql","db":"shop","schema":"public","table":"{{name.Split('.')[^1]}}","lsn":{{_seq}}}
            """;
        return Wrapped(schema, $$"""
            {"before":{{Json(before)}},"after":{{Json(after)}},"source":{{source}},"op":"{{op}}","ts_ms":1700000000000}
            """);
    }

    private byte[] Wrapped(string schema, string payload) =>
        Encoding.UTF8.GetBytes(WithSchemas ? $$"""{"schema":{{schema}},"payload":{{payload}}}""" : payload);

    private string Json(ContractRow? row) => row is null ? "null"
        : $"{{\"id\":{JsonSerializer.Serialize(row.Id)},\"seq\":{row.Seq},"
            + $"\"name\":{JsonSerializer.Serialize(row.Name)},"
            + $"\"body\":{JsonSerializer.Serialize(row.Body)},{_oddField}:{JsonSerializer.Serialize(row.Odd)}"
            + (HasExtra ? $",\"extra\":{JsonSerializer.Serialize(row.Extra)}}}" : "}");

    private string ValueSchema()
    {
        static string Field(string field, string type, bool optional = true) =>
            $$"""{"type":"{{type}}","optional":{{(optional ? "true" : "false")}},"field":"{{field}}"}""";
        static string Struct(string field, string name, bool optional, params string[] fields) =>
            Field(field, "struct", optional)[..^1] + $",\"name\":\"{name}\",\"fields\":[{string.Join(',', fields)}]}}";
        string[] row =
        [
            Field("id", "string", false), Field("seq", "int64", false), Field("name", "string"),
            Field("body", "string"), Field(_oddField[1..^1], "string"),
            .. HasExtra ? [Field("extra", "int64")] : Array.Empty<string>(),
        ];
        string[] envelope =
        [
            Struct("before", "t.Value", true, row), Struct("after", "t.Value", true, row),
            Struct("source", "io.debezium.connector.postgresql.Source", false, Field("connector", "string", false),
                Field("db", "string", false), Field("schema", "string", false), Field("table", "string", false),
                Field("lsn", "int64")),
            Field("op", "string", false), Field("ts_ms", "int64"),
        ];
        return $$"""{"type":"struct","fields":[{{string.Join(',', envelope)}}],"optional":false,"name":"t.Envelope"}""";
    }
}
