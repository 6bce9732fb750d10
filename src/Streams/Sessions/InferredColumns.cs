using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Schemas.Data;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Takes the columns of a declaration that lists none from the registry, or from the schema in JSON records.
/// </summary>
internal static class InferredColumns
{
    /// <summary>How many offsets at the end of a partition are read. Some are tombstones and markers.</summary>
    private const int Offsets = 16;

    /// <exception cref="SqlException">There is no schema.</exception>
    public static async Task<List<StoredColumn>> OfAsync(
        Relation relation, Name name, RequestRouter router, CancellationToken cancellation)
    {
        var topic = relation.Topic!;
        var schemas = relation.Encoding switch
        {
            Encoding.Raw => new RecordSchemas(null, null),
            Encoding.Json => await OfRecordAsync(topic, router, cancellation),
            _ => new RecordSchemas(new RegistryRecords(relation, topic, isKey: true).Latest,
                new RegistryRecords(relation, topic, isKey: false).Latest),
        };
        if (LogicalMapping.RowOf(relation, schemas.Value) is not { Fields: not null } row)
            throw new SqlException(
                SqlState.UndefinedObject, $"the columns are not declared, and {Reason(relation, schemas)}", name.At)
            {
                Hint = "List the columns. They can be left out only if the records have a schema.",
            };
        var key = schemas.Key is null ? [] : LogicalMapping.FieldsOf(schemas.Key).ToList();
        return
        [
            .. from column in LogicalMapping.FieldsOf(row).UnionBy(key, it => it.Name)
               let isKey = key.Exists(it => it.Name == column.Name)
               let type = isKey ? CapturedColumns.KeyTypeOf(column, row) : column.Type
               select new StoredColumn(column.Name, $"{type}", isKey),
        ];
    }

    private static string Reason(Relation relation, RecordSchemas schemas) => relation.Encoding switch
    {
        _ when schemas.Value is not null => "the records' schema has no columns",
        Encoding.Raw => "the format has no schema",
        Encoding.Json => $"topic {relation.Topic} has no recent record with a schema",
        _ => $"the registry has no subject {relation.Topic}-value",
    };

    private static async Task<RecordSchemas> OfRecordAsync(
        string topic, RequestRouter router, CancellationToken cancellation)
    {
        var starts = await router.OffsetsAsync(topic, OffsetSpec.Earliest, cancellation);
        var ends = await router.OffsetsAsync(topic, OffsetSpec.LastStable, cancellation);
        using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted);
        fetches.Add(topic, ends.ToDictionary(it => it.Key, it => Range(starts.GetValueOrDefault(it.Key), it.Value)));
        var records = new List<ReadRecord>();
        while (await fetches.NextAsync(cancellation) is { } fetched)
            records.AddRange(fetched.SelectMany(data => data.Records).Where(record => record.Value is not null));
        var ordered = records.OrderBy(record => record.Timestamp).Reverse().ToList();
        return new RecordSchemas(FirstSchema(ordered.Select(record => record.Key)),
            FirstSchema(ordered.Select(record => record.Value)));

        static OffsetRange Range(long start, long end) => new(Math.Max(start, end - Offsets), end);
    }

    private static Schema? FirstSchema(IEnumerable<byte[]?> parts)
    {
        var frame = new JsonFrame();
        try
        {
            return parts.Select(part =>
            {
                frame.Payload(part);
                return frame.Schema;
            }).FirstOrDefault(schema => schema is not null);
        }
        catch (Exception e) when (e is FormatException or System.Text.Json.JsonException)
        {
            return null;
        }
    }

    private sealed record RecordSchemas(Schema? Key, Schema? Value);
}
