using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Transforms;

/// <summary>Change events of a table <c>shop.public.orders</c> as they come to the transforms.</summary>
internal static class Records
{
    public const string Topic = "shop.public.orders";

    private static readonly Schema Row = new("struct")
    {
        Name = Topic + ".Value",
        Optional = true,
        Fields =
        [
            new Field("id", Schema.Int32), new Field("status", Schema.String.AsOptional()),
            new Field("qty", Schema.Int32.AsOptional() with { Default = "5" }),
            new Field("price",
                Schema.Bytes.Named("org.apache.kafka.connect.data.Decimal", 1, ("scale", "2")).AsOptional()),
            new Field("tags", Schema.ArrayOf(Schema.String.AsOptional()).AsOptional()),
            new Field("at", Schema.Int64.Named("io.debezium.time.MicroTimestamp").AsOptional()),
            new Field("zoned", Schema.String.Named("io.debezium.time.ZonedTimestamp").AsOptional()),
        ],
    };

    private static readonly Schema Envelope =
        Millrace.Connect.Cdc.Envelope.SchemaOf(Topic, Row, WalSourceBlock.SourceSchema);

    private static readonly Schema Key =
        new("struct") { Name = Topic + ".Key", Fields = [new Field("id", Schema.Int32)] };

    /// <param name="id">The key, and the id of both rows.</param>
    /// <param name="before">The members behind the id: status, qty, price, tags, at, zoned; or null.</param>
    /// <param name="after">Likewise.</param>
    /// <param name="operation">The event's op.</param>
    public static ConnectRecord Event(int id, string? before, string? after, string operation) => Tombstone(id) with
    {
        ValueSchema = Envelope,
        Value = Open(Envelope, $$"""
            {"before":{{RowOf(id, before)}},"after":{{RowOf(id, after)}},
            "source":{"version":"1","connector":"postgresql","name":"shop","ts_ms":1,"snapshot":null,"db":"d",
            "sequence":"[null,\"2\"]","ts_us":1,"ts_ns":1,
            "schema":"public","table":"orders","txId":7,"lsn":2,"xmin":null,"origin":null,"origin_lsn":null},
            "transaction":null,"op":"{{operation}}","ts_ms":9,"ts_us":9,"ts_ns":9}
            """),
    };

    public static ConnectRecord Created(int id, string row) => Event(id, null, row, "c");

    public static ConnectRecord Tombstone(int id) => new(Topic)
    {
        KeySchema = Key,
        Key = Open(Key, $$"""{"id":{{id}}}"""),
        Headers = [RecordHeader.Text("h", "x")],
    };

    public static TransformChain Chain(params (string Key, string Value)[] properties)
    {
        var all = properties.ToDictionary(p => p.Key, p => p.Value);
        all.TryAdd("transforms", "t");
        return TransformChain.Of(all, _ => { })!;
    }

    public static string Text(Value value) => value.Struct?.ToString() ?? value.Text ?? "null";

    private static string RowOf(int id, string? members) => members is null ? "null"
        : "{" + string.Join(',', new[] { "id", "status", "qty", "price", "tags", "at", "zoned" }
            .Zip(members.Split('|').Prepend($"{id}").Concat(Enumerable.Repeat("null", 6)),
                (name, value) => $"\"{name}\":{value}")) + "}";

    private static Value Open(Schema schema, string json) =>
        JsonPayload.Open(schema, System.Text.Encoding.UTF8.GetBytes(json));
}
