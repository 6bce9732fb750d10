using Millrace.Schemas.Data;
using Millrace.Streams.Formats;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>The schemas by which a sink reads a view's plain JSON. A column that they lack keeps JSON's type.</summary>
/// <param name="Key">Null for a store of documents, in which the key's text names the document.</param>
internal sealed record SinkTypes(Schema? Key, Schema Value)
{
    private const string ConnectTypes = "org.apache.kafka.connect.data.";

    /// <summary>Returns null for a target that stores JSON or text, for which a view's own is the most readable.
    /// </summary>
    /// <param name="given">The sink's properties.</param>
    public static SinkTypes? Of(Relation view, IReadOnlyDictionary<string, string> given)
    {
        var classes = $"{given.GetValueOrDefault("connector.class")} {given.GetValueOrDefault("format.class")}";
        var row = TypedEncoder.SchemaOf(view, null);
        if (IsFor("jdbc", "redshift", "iceberg", "bigquery", "snowflake", "clickhouse", "parquet", "avro"))
            return new((view.Key ?? view.Plan?.Key) is [_, ..] key ? TypedEncoder.SchemaOf(view, key) : null, row);
        if (IsFor("elasticsearch", "opensearch"))
            return OfDocuments((type, schema) => type.HasJson ? null : schema);
        return IsFor("mongo") ? OfDocuments(InMongoDb) : null;

        bool IsFor(params string[] words) =>
            words.Any(word => classes.Contains(word, StringComparison.OrdinalIgnoreCase));

        SinkTypes OfDocuments(Func<SqlType, Schema, Schema?> declare) => new(null, row with
        {
            Fields =
            [
                .. from column in view.Columns.Zip(row.Fields!)
                   let schema = declare(column.First.Type, column.Second.Schema)
                   where schema is not null
                   select column.Second with { Schema = schema },
            ],
        });
    }

    /// <summary>MongoDB's dates have milliseconds, and come only from Kafka Connect's types. Finer times stay text.
    /// </summary>
    private static Schema? InMongoDb(SqlType type, Schema schema) => type switch
    {
        { Kind: TypeKind.Date } => Schema.Int32.Named(ConnectTypes + "Date").AsOptional(),
        { IsTimestamp: true, Precision: <= 3 } => Schema.Int64.Named(ConnectTypes + "Timestamp").AsOptional(),
        { Kind: <= TypeKind.Uuid } => schema,
        _ => null,
    };
}
