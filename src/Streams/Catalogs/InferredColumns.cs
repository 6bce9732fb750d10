using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>Takes the columns of a declaration that lists none from the registry, or from the schema in JSON records.
/// </summary>
internal static class InferredColumns
{
    /// <summary>How many offsets at the end of a partition are read. Some are tombstones and markers.</summary>
    private const int Offsets = 16;

    private const int MaxDigits = 1000, MaxPadding = 10_485_760;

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
               select new StoredColumn(column.Name, $"{(isKey ? KeyTypeOf(column, row) : column.Type)}", isKey),
        ];
    }

    /// <summary>The columns of a captured table. They have the database's padding and scale, which show in results.
    /// </summary>
    public static List<StoredColumn> Of(Schema row, IReadOnlyList<string> key) =>
    [
        .. from field in row.Fields!
           let column = new SqlField(field.Name, LogicalMapping.TypeOf(field.Schema))
           let isKey = key.Contains(field.Name)
           let type = DataType.Of(field.Schema) switch
           {
               { Kind: LogicalKind.Decimal, Precision: > 0 and <= MaxDigits, Scale: >= 0 } it
                   when it.Scale <= it.Precision => SqlType.Numeric with { Precision = it.Precision, Scale = it.Scale },
               var it when isKey || it is { SourceType: "BPCHAR", Length: <= MaxPadding } => KeyTypeOf(column, row),
               _ => column.Type,
           }
           select new StoredColumn(field.Name, $"{type}", isKey),
    ];

    /// <summary>A key keeps its padding, so its type must be the one that ignores that in comparisons.</summary>
    private static SqlType KeyTypeOf(SqlField column, Schema row)
    {
        var type = DataType.Of(row.IndexOf(column.Name) is >= 0 and var at ? row.Fields![at].Schema : null);
        return column.Type.Kind == TypeKind.Text && LogicalMapping.IsPadded(type)
            ? SqlType.Text with { IsPadded = true, Precision = type.Length } : column.Type;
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
